// broker/net/http/target.hpp
//
// The target of a request line, taken apart: percent-decoded path segments and query.
//
// Sans-IO; pure. Lives on any thread. Bounded by the server's limit on headers.
// Spec: RFC 9112 section 3.2 (origin and absolute form), RFC 3986 section 2.1, and the form
// encoding of queries, where '+' is a blank.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

using Query = std::map<Bytes, Bytes, std::less<>>;

struct Target {
  std::vector<Bytes> path;
  Query query;
  std::set<Bytes> repeated;     // Names that occur more than once. `query` has the last value.
  std::set<Bytes> conflicting;  // The repeated names whose values differ.
  std::vector<std::pair<Bytes, Bytes>> parameters;  // All names and values, in order.
};

Result<Target> parse_target(BytesView target);
// Returns the percent-encoded path that parse_target() reads as these segments.
Bytes write_path(const std::vector<Bytes>& path);

}  // namespace naru::broker
