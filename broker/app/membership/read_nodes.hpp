// broker/app/membership/read_nodes.hpp
//
// ReadNodes asks another member for its format, settings and state. See calls/peer_read.hpp.
#pragma once

#include <map>

#include "broker/calls/call.hpp"
#include "broker/calls/wire_fields.hpp"
#include "storage/base/format_version.hpp"

namespace naru::broker {

// An earlier release, or a node that waits for a cluster, lacks the optional fields.
struct ReadNodes {
  struct Member {
    Bytes state;  // "self" for the member that answers.
    std::optional<Bytes> name, version;
    std::optional<std::size_t> lanes;  // The number that it leads.
    std::optional<std::map<Bytes, std::uint64_t>> usage;
    NARU_WIRE_FIELDS(Member, state, name, version, lanes, usage)
  };
  struct Reply {
    std::vector<Member> nodes;
    std::optional<FormatVersion> max_format_version;
    std::optional<std::map<Bytes, Bytes>> settings;  // Digests by name.
    std::optional<std::vector<Bytes>> packaged_settings, own_problems, own_warnings;
    NARU_WIRE_FIELDS(Reply, nodes, max_format_version, settings, packaged_settings, own_problems,
                     own_warnings)
  };

  static HttpRequest to_request() { return make_request("GET", "/v1/nodes"); }
};

}  // namespace naru::broker
