// broker/mqtt/transport/file_request.cpp
#include "broker/mqtt/transport/file_request.hpp"

#include <algorithm>
#include <array>
#include <string>

#include "broker/text/percent.hpp"

namespace naru::transport {
namespace {

struct MediaType {
  BytesView extension, type;
};

constexpr auto media_types = std::to_array<MediaType>({
    {".html", "text/html"},        {".htm", "text/html"},       {".css", "text/css"},
    {".js", "text/javascript"},    {".mjs", "text/javascript"}, {".json", "application/json"},
    {".txt", "text/plain"},        {".xml", "application/xml"}, {".svg", "image/svg+xml"},
    {".png", "image/png"},         {".jpg", "image/jpeg"},      {".jpeg", "image/jpeg"},
    {".gif", "image/gif"},         {".webp", "image/webp"},     {".ico", "image/x-icon"},
    {".woff", "font/woff"},        {".woff2", "font/woff2"},    {".ttf", "font/ttf"},
    {".wasm", "application/wasm"}, {".pdf", "application/pdf"},
});

Bytes response_head(BytesView status, BytesView type, std::size_t size) {
  Bytes head = "HTTP/1.1 ";
  head.append(status).append("\r\nContent-Type: ").append(type);
  head.append("\r\nContent-Length: ").append(std::to_string(size));
  return head.append("\r\nX-Content-Type-Options: nosniff\r\nConnection: close\r\n\r\n");
}

}  // namespace

std::optional<Bytes> file_path_of(BytesView target) {
  target = target.substr(0, target.find_first_of("?#"));
  Bytes path = broker::percent_decode(target).value_or("");
  if (std::ranges::any_of(path, [](unsigned char each) { return each < ' '; })) return std::nullopt;
  if (!path.starts_with('/') || path.find("/.") != Bytes::npos) return std::nullopt;
  if (path.ends_with('/')) path += "index.html";
  return path.substr(path.find_first_not_of('/'));
}

Bytes file_response_head(BytesView path, std::size_t size) {
  const auto* const known = std::ranges::find_if(
      media_types, [path](const MediaType& each) { return path.ends_with(each.extension); });
  const BytesView type = known == media_types.end() ? "application/octet-stream" : known->type;
  return response_head("200 OK", type, size);
}

Bytes status_response(BytesView status) {
  return response_head(status, "text/plain", status.size() + 1).append(status).append("\n");
}

}  // namespace naru::transport
