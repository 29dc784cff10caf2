// broker/services/firmware/data_nodes.hpp
//
// DataNodes are the other members of the cluster that keep firmware files: all but the witnesses.
//
// Used on shard 0. A value.
#pragma once

#include <cstdint>
#include <vector>

namespace naru::broker {

class Control;

struct DataNodes {
  bool has_any = false;  // Also counts an unreachable member.
  // Empty while the format version lacks the calls of copy_calls.hpp, so that none is sent.
  std::vector<std::uint16_t> callable;

  bool operator==(const DataNodes&) const = default;
};

DataNodes other_data_nodes(Control& control);

}  // namespace naru::broker
