// broker/sink/file/orphan_parts.cpp
#include "broker/sink/file/orphan_parts.hpp"

#include <utility>

namespace naru::broker {
namespace {

constexpr Seconds orphan_scan_interval{600};  // A directory can hold years of files.
constexpr Seconds orphan_grace{10};           // For a running writer to commit and compress.

}  // namespace

OrphanParts::OrphanParts(std::filesystem::path directory, std::string stem, Millis rotate_after,
                         MayAdopt may_adopt)
    : directory_(std::move(directory)),
      stem_(std::move(stem)),
      idle_time_(rotate_after + orphan_grace),
      may_adopt_(std::move(may_adopt)) {}

// A name is .SINK@STREAM-NODE-TIME-NUMBER.FORMAT.part, and all node ids have one length.
bool OrphanParts::is_foreign_part(const std::string& name) const {
  const std::string own = "." + stem_ + "-";
  const std::size_t id_at = stem_.rfind('-') + 2;
  return name.ends_with(".part") && !name.starts_with(own) &&
         name.starts_with(own.substr(0, id_at)) && name.find('-', id_at) == own.size() - 1 &&
         may_adopt_(std::string_view{name}.substr(id_at, own.size() - 1 - id_at));
}

void OrphanParts::scan() {
  foreign_.clear();
  std::error_code error;
  std::filesystem::recursive_directory_iterator at{
      directory_, std::filesystem::directory_options::skip_permission_denied, error};
  for (; !error && at != std::filesystem::recursive_directory_iterator{}; at.increment(error)) {
    if (is_foreign_part(at->path().filename())) foreign_.push_back(at->path());
  }
}

std::vector<std::filesystem::path> OrphanParts::adopt(Instant now) {
  if (now >= scan_at_) {
    scan_at_ = now + orphan_scan_interval;
    scan();
  }
  std::vector<std::filesystem::path> adopted;
  std::erase_if(foreign_, [&](const std::filesystem::path& path) {
    std::error_code error;
    const auto written = std::filesystem::last_write_time(path, error);
    if (error) return true;  // Its writer has finished it.
    if (std::filesystem::file_time_type::clock::now() - written < idle_time_) return false;
    // The old id stays in the name, which keeps it unique.
    const std::string rest = path.filename().string().substr(stem_.rfind('-') + 1);
    std::filesystem::path own = path.parent_path() / ("." + stem_ + rest);
    std::filesystem::rename(path, own, error);
    if (!error) adopted.push_back(std::move(own));
    return true;
  });
  return adopted;
}

}  // namespace naru::broker
