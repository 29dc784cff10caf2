// broker/config/join/offer_files.cpp
#include "broker/config/join/offer_files.hpp"

#include <algorithm>
#include <filesystem>

#include "broker/auth/text_file.hpp"
#include "broker/config/cluster_keys.hpp"
#include "broker/config/config_line.hpp"

namespace naru::broker {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t offer_bytes_max = std::size_t{64} << 20;

fs::path absolute_path(const fs::path& path) {
  std::error_code ignored;
  const fs::path normal = fs::absolute(path, ignored).lexically_normal();
  return normal.has_filename() ? normal : normal.parent_path();
}

// An empty `extension` selects all files. Hidden ones are left out.
void add_files_below(const fs::path& directory, std::string_view extension,
                     std::vector<fs::path>& files) {
  std::error_code error;
  fs::recursive_directory_iterator at{directory, fs::directory_options::skip_permission_denied,
                                      error};
  for (; !error && at != fs::recursive_directory_iterator{}; at.increment(error)) {
    const std::string name = at->path().filename().string();
    std::error_code ignored;
    if (name.starts_with('.')) {
      at.disable_recursion_pending();
    } else if (name.ends_with(extension) && at->is_regular_file(ignored)) {
      files.push_back(at->path());
    }
  }
}

std::vector<fs::path> list_option_files(std::string_view key, const fs::path& path,
                                        bool is_directory) {
  if (key == "include_dir") return {};
  if (key == "device_ca") return {path / "ca.crt", path / "ca.key"};
  std::vector<fs::path> files;
  if (is_directory) {
    add_files_below(path, key == "proto_path" ? ".proto" : "", files);
  } else {
    files.push_back(path);
    if (key == "proto_file") add_files_below(path.parent_path(), ".proto", files);  // Its imports.
  }
  return files;
}

class OfferReader {
 public:
  explicit OfferReader(fs::path directory) : directory_(std::move(directory)) {}

  Result<void> add_source(const SourceFile& source) {
    offer.configuration.push_back({offered_name(source.name), source.text});
    for (const ConfigLine& line : lines_of(source)) {
      if (!is_copied_option(line.key)) continue;
      if (auto added = add_path(line.key, std::string{trim(line.value)}); !added) return added;
    }
    return {};
  }

  JoinOffer offer;

 private:
  bool is_outside(const fs::path& path) const {
    const fs::path relative = path.lexically_relative(directory_);
    return relative.empty() || *relative.begin() == "..";
  }

  std::string offered_name(const fs::path& path) const {
    return is_outside(path) ? "copied" + path.string()
                            : path.lexically_relative(directory_).string();
  }

  Result<void> add_path(std::string_view key, const std::string& value) {
    const fs::path path = absolute_path(value);
    std::error_code ignored;
    const fs::file_status status = fs::status(path, ignored);
    if (!fs::exists(status) || std::ranges::contains(offer.paths, value, &OfferedPath::value))
      return {};
    OfferedPath offered{value, offered_name(path), fs::is_directory(status), is_outside(path)};
    for (const fs::path& file : list_option_files(key, path, offered.is_directory)) {
      auto content = read_text(file.string(), bytes_left_);
      if (!content) return Error{Errc::io, file.string() + ": " + content.error().text};
      bytes_left_ -= std::min(bytes_left_, content->size());
      offered.files.push_back({offered_name(file), std::move(*content)});
    }
    offer.paths.push_back(std::move(offered));
    return {};
  }

  fs::path directory_;
  std::size_t bytes_left_ = offer_bytes_max;
};

Result<SourceFile> decode_source(const SourceFile& file) {
  auto text = decode_saved_text(file.text);
  if (!text) return Error{Errc::invalid, file.name + ": " + text.error().text};
  return SourceFile{absolute_path(file.name).string(), std::move(*text)};
}

}  // namespace

Result<std::vector<SourceFile>> read_config_sources(const std::string& main_file) {
  auto main = read_source(main_file);
  if (main) main = decode_source(*main);
  if (!main) return main.error();
  std::vector<SourceFile> sources{*main};
  for (const ConfigLine& line : lines_of(*main)) {
    if (line.key != "include_dir") continue;
    const auto files = read_directory(std::string{trim(line.value)});
    if (!files) return files.error();
    for (const SourceFile& file : *files) {
      auto decoded = decode_source(file);
      if (!decoded) return decoded.error();
      sources.push_back(std::move(*decoded));
    }
  }
  return sources;
}

Result<JoinOffer> read_join_offer(const std::string& main_file) {
  const auto sources = read_config_sources(main_file);
  if (!sources) return sources.error();
  const ConfigOutcome parsed = parse_config(sources->front());
  if (!parsed.ok()) return Error{Errc::invalid, main_file + " has errors; see `naru config check`"};
  Result<std::vector<Bytes>> keys = std::vector<Bytes>{};
  if (!parsed.config.cluster.name.empty()) keys = read_cluster_keys(parsed.config.cluster.key_file);
  if (!keys) return keys.error();
  OfferReader reader{fs::path{sources->front().name}.parent_path()};
  reader.offer.keys = std::move(*keys);
  for (const SourceFile& source : *sources) {
    if (auto added = reader.add_source(source); !added) return added.error();
  }
  return std::move(reader.offer);
}

}  // namespace naru::broker
