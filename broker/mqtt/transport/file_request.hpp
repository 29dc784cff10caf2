// broker/mqtt/transport/file_request.hpp
//
// The HTTP side of serving a file: which file a request names, and the head of the response.
//
// Pure functions; any thread. Spec: RFC 3986 section 2.1, RFC 9110.
#pragma once

#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::transport {

// Returns the path below the served directory; "/" is "index.html". Returns nothing if a segment
// begins with '.', which excludes ".." and hidden files, or if the target is malformed.
std::optional<Bytes> file_path_of(BytesView target);

// The connection closes after the body. The type follows from the extension of `path`.
Bytes file_response_head(BytesView path, std::size_t size);
// A whole response. `status` is, for example, "404 Not Found".
Bytes status_response(BytesView status);

}  // namespace naru::transport
