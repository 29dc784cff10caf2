// tools/naru/cluster/file_changes.cpp
#include "tools/naru/cluster/file_changes.hpp"

#include <cerrno>
#include <cstring>
#include <ranges>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/kv/synced_file.hpp"
#include "tools/naru/cli/file_argument.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

namespace fs = std::filesystem;

// Uses errno.
Error write_error(const fs::path& path) {
  const int error = errno;
  return {Errc::io, "cannot write " + path.string() + ": " + std::strerror(error)};
}

void sync_parent(const fs::path& path) {
  const int directory = ::open(path.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) return;
  ::fsync(directory);
  ::close(directory);
}

// Gives the file a second name and returns that, or an empty path if there is no such file.
Result<fs::path> keep_earlier_file(const fs::path& path, const std::string& suffix) {
  for (unsigned number = 1;; ++number) {
    fs::path earlier = path;
    earlier += number == 1 ? suffix : suffix + '-' + std::to_string(number);
    if (::link(path.c_str(), earlier.c_str()) == 0) return earlier;
    if (errno == ENOENT) return fs::path{};
    if (errno != EEXIST) return write_error(earlier);
  }
}

}  // namespace

Result<void> FileChanges::apply(const broker::SetupPlan& plan) {
  for (const std::string& directory : plan.directories) {
    if (auto made = make_directory(directory); !made) return made;
  }
  for (const broker::SourceFile& file : plan.files) {
    if (auto written = write(file.name, file.text); !written) return written;
  }
  return {};
}

Result<void> FileChanges::share(const fs::path& path, mode_t mode) const {
  if (::chown(path.c_str(), ::geteuid(), group_) == 0 && ::chmod(path.c_str(), mode) == 0)
    return {};
  return write_error(path);
}

Result<void> FileChanges::make_directory(const fs::path& path) {
  std::vector<fs::path> missing;
  std::error_code ignored;
  for (fs::path at = path; at.has_relative_path() && !fs::exists(at, ignored);
       at = at.parent_path())
    missing.push_back(at);
  for (const fs::path& directory : std::views::reverse(missing)) {
    if (::mkdir(directory.c_str(), 0700) != 0) return write_error(directory);
    changes_.push_back({directory, {}, true});
    if (auto shared = share(directory, 0750); !shared) return shared;
    sync_parent(directory);
  }
  return {};
}

Result<void> FileChanges::write(const fs::path& path, BytesView content) {
  if (const auto present = read_file(path.string()); present && *present == content) return {};
  if (auto made = make_directory(path.parent_path()); !made) return made;
  const auto earlier = keep_earlier_file(path, suffix_);
  if (!earlier) return earlier.error();
  const std::string draft = path.string() + ".draft";
  auto step = storage::write_synced_file(draft, content, 0600);
  if (step) step = share(draft, 0640);
  if (step && ::rename(draft.c_str(), path.c_str()) != 0) step = write_error(path);
  if (!step) {
    ::unlink(draft.c_str());
    ::unlink(earlier->c_str());
    return step;
  }
  changes_.push_back({path, *earlier});
  sync_parent(path);
  return {};
}

void FileChanges::undo() {
  for (const Change& change : std::views::reverse(changes_)) {
    std::error_code error;
    if (change.earlier.empty()) {
      fs::remove(change.path, error);
    } else {
      fs::rename(change.earlier, change.path, error);
    }
    if (error) print_error("cannot restore " + change.path.string() + ": " + error.message());
    sync_parent(change.path);
  }
  changes_.clear();
}

void FileChanges::print_summary() const {
  for (const Change& change : changes_) {
    if (change.is_directory) continue;
    std::string text = "wrote " + change.path.string();
    if (!change.earlier.empty()) text += "; the earlier file is " + change.earlier.string();
    print_error(text);
  }
}

}  // namespace naru::tools
