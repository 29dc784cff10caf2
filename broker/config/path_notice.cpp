#include "broker/config/path_notice.hpp"

#include <algorithm>
#include <array>

#include "storage/base/address_shape.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {
namespace {

struct PathOption {
  std::string_view key;
  std::string_view advice;
  bool suggests_port = false;  // Set if a bare number was probably meant as a port.
};

constexpr std::string_view local_only = "narud uses only local files here";

// Keys that end in "file" or "path" take a path too, and need no row.
constexpr auto path_options = std::to_array<PathOption>({
    {.key = "api_socket",
     .advice = "the control API is served only on a Unix socket: give a path such as "
               "/run/naru/naru.sock, and put a reverse proxy in front of it for TCP",
     .suggests_port = true},
    {.key = "listener 0",
     .advice = "port 0 selects a Unix socket: for TCP write 'listener PORT ADDRESS', or 'listener "
               "auto ADDRESS' for a free port",
     .suggests_port = true},
    {.key = "port_file",
     .advice = "narud writes its ports to this file: to choose a port, write 'listener PORT'",
     .suggests_port = true},
    {.key = "directory",
     .advice = "a file sink writes only to a local directory: mount the remote storage, or use "
               "'sink s3'"},
    {.key = "persistence_location", .advice = "the data directory must be local"},
    {.key = "firmware_directory", .advice = "use firmware_bucket for S3"},
    {.key = "log_dest", .advice = local_only},
    {.key = "lookup", .advice = local_only},
    {.key = "http_dir", .advice = local_only},
});

}  // namespace

std::string notice_of_path(std::string_view key, std::string_view value) {
  const auto* const row = std::ranges::find(path_options, key, &PathOption::key);
  const bool is_listed = row != path_options.end();
  if (!is_listed && !key.ends_with("file") && !key.ends_with("path")) return {};
  if (key == "log_dest") {
    constexpr std::string_view file = "file";
    if (!value.starts_with(file)) return {};
    value = trim(value.substr(file.size()));
  }
  const bool is_port = is_listed && row->suggests_port && looks_like_port(value);
  if (!is_port && !looks_like_address(value)) return {};
  const std::string path{value};
  return std::string{key} + " '" + path + "' looks like a network address but is used as a path; " +
         std::string{is_listed ? row->advice : local_only} + "; if the path is intended, write ./" +
         path;
}

}  // namespace naru::broker
