// broker/services/firmware/count_versions.hpp
//
// CountVersions counts the devices of some lanes by the value of one reported field.
//
// Served on shard 0. A reply has at most 1,000 versions.
#pragma once

#include <map>

#include "broker/calls/lane_visit.hpp"
#include "broker/calls/wire_fields.hpp"

namespace naru::broker {

// Returns true if the text names one reported value, such as modem.version.
bool is_version_field(BytesView text);

struct CountVersions {
  static constexpr BytesView op = "versions";
  struct Request {
    Bytes field;
    LaneList lanes{};
    NARU_WIRE_FIELDS(Request, field, lanes)
  };
  struct Reply {
    std::map<Bytes, std::uint64_t> versions;
    std::uint64_t others = 0;   // Devices whose version is too long, or is one too many.
    std::uint64_t unknown = 0;  // Devices whose state lacks the field.
    NARU_WIRE_FIELDS(Reply, versions, others, unknown)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

}  // namespace naru::broker
