// tools/naru/description/description_files.cpp
#include "tools/naru/description/description_files.hpp"

#include <filesystem>
#include <iostream>
#include <iterator>

#include "broker/text/saved_text.hpp"
#include "storage/kv/synced_file.hpp"
#include "tools/naru/cli/file_argument.hpp"

namespace naru::tools {
namespace {

namespace fs = std::filesystem;

Result<std::set<std::string>> find_description_files(const std::string& path) {
  std::error_code error;
  if (path == "-" || !fs::is_directory(path, error)) return std::set<std::string>{path};
  std::set<std::string> files;
  fs::recursive_directory_iterator at{path, fs::directory_options::follow_directory_symlink, error};
  for (; !error && at != fs::recursive_directory_iterator{}; at.increment(error)) {
    const std::string name = broker::fold_case(at->path().filename().string());
    if (name.starts_with('.')) {
      at.disable_recursion_pending();
    } else if (name.ends_with(".json")) {
      files.insert(at->path().string());
    }
  }
  if (error) return Error{Errc::invalid, "cannot read all of " + path + ": " + error.message()};
  if (files.empty()) return Error{Errc::invalid, "the directory " + path + " has no file *.json"};
  return files;
}

Result<void> read_description_file(Description& description, const std::string& file) {
  if (file == "-") {
    const Bytes text{std::istreambuf_iterator<char>{std::cin}, {}};
    return add_description_file(description, "standard input", text);
  }
  const Result<Bytes> text = read_file(file);
  if (!text) return text.error();
  return add_description_file(description, file, *text);
}

std::string file_of_kind(const std::string& directory, const DefinitionKind& kind) {
  return (fs::path{directory} / kind.collection).string() + ".json";
}

}  // namespace

Result<Description> read_description(const std::vector<std::string>& paths) {
  Description description;
  for (const std::string& path : paths) {
    const auto files = find_description_files(path);
    if (!files) return files.error();
    std::set<const DefinitionKind*> earlier = std::exchange(description.kinds, {});
    for (const std::string& file : *files) {
      if (const auto read = read_description_file(description, file); !read) return read.error();
    }
    if (description.kinds.empty())
      return Error{Errc::invalid, (path == "-" ? "standard input" : path) + " has no definitions"};
    description.kinds.merge(earlier);
  }
  return description;
}

Result<std::vector<std::string>> write_description(const Description& description,
                                                   const std::string& directory) {
  std::error_code error;
  fs::create_directories(directory, error);
  if (error) return Error{Errc::io, "cannot create " + directory + ": " + error.message()};
  for (const DefinitionKind* const kind : description.kinds) {
    const std::string file = file_of_kind(directory, *kind);
    if (!fs::exists(file, error)) continue;
    Description replaced;
    if (const auto read = read_description_file(replaced, file); !read)
      return Error{Errc::refused, read.error().text + "; move that file away, and export again"};
  }
  std::vector<std::string> files;
  for (const DefinitionKind* const kind : description.kinds) {
    const auto written = storage::write_synced_file(
        files.emplace_back(file_of_kind(directory, *kind)), format_description(description, {kind}),
        kind->kind == storage::user_kind ? 0600U : 0666U);
    if (!written) return written.error();
  }
  return files;
}

}  // namespace naru::tools
