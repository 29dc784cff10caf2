// broker/session/hop/hops_of_rights.hpp
//
// What fronts and lanes say to one another about filters that a service is to be asked about again.
// See broker/session/hop/hop.hpp.
//
// Sans-IO values; all can be encoded. Frozen like records: they go from node to node.
#pragma once

#include "broker/session/hop/hop_values.hpp"

namespace naru::broker::hop {

struct FiltersQuery {
  LaneId lane = 0;
  ConnectionId connection = 0;
  SessionNumber session = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(lane, connection, session);
  }
};
struct FiltersFound {
  ConnectionId connection = 0;
  std::vector<Bytes> filters;
  template <class Archive>
  void fields(Archive& a) {
    a(connection, filters);
  }
};

}  // namespace naru::broker::hop
