// broker/net/socket/http_directory.cpp
#include "broker/net/socket/http_directory.hpp"

#include <algorithm>
#include <optional>

#include "broker/auth/text_file.hpp"
#include "broker/mqtt/transport/file_request.hpp"

namespace naru::broker {
namespace {

namespace fs = std::filesystem;

// A symbolic link may lead anywhere inside the root, but not out of it. The root may be a link.
std::optional<fs::path> find_regular_file(const fs::path& root, const Bytes& relative) {
  std::error_code error;
  const fs::path real_root = fs::canonical(root, error);
  if (error) return std::nullopt;
  fs::path file = fs::canonical(real_root / relative, error);
  if (error || !fs::is_regular_file(file, error)) return std::nullopt;
  const auto inside = std::mismatch(real_root.begin(), real_root.end(), file.begin(), file.end());
  if (inside.first != real_root.end()) return std::nullopt;
  return file;
}

}  // namespace

HttpDirectory::Response HttpDirectory::get(BytesView target) {
  const std::optional<Bytes> relative = transport::file_path_of(target);
  const auto file = relative ? find_regular_file(root_, *relative) : std::nullopt;
  if (!relative || !file) return {transport::status_response("404 Not Found")};
  if (pending_bytes_ >= pending_bytes_max) {
    return {transport::status_response("503 Service Unavailable")};
  }
  const auto body = read_text(file->string(), file_bytes_max);
  if (!body) return {transport::status_response("403 Forbidden")};
  const std::size_t size = body->size();
  pending_bytes_ += size;
  return {transport::file_response_head(*relative, size).append(*body),
          {nullptr, [this, size](void* /*none*/) { pending_bytes_ -= size; }}};
}

}  // namespace naru::broker
