// broker/mqtt/routing/far_routes.hpp
//
// What other nodes of the cluster want from this one, for people who ask why a message goes there
// or does not.
//
// Sans-IO values. Made by NodeRoutes. Bounded by the limit of the query.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "broker/mqtt/routing/place.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

struct FarQuery {
  Bytes after;            // Filters behind this one.
  std::size_t limit = 0;  // Of filters.
  MemberNumber node = 0;  // 0: all.
  Bytes topic;            // Only what matches it; empty: any.
};

struct FarRoutes {
  struct Count {  // Of filters, and of lanes that have one.
    std::uint64_t clients = 0, lanes = 0;
  };
  struct Wanted {
    bool by_clients = false;           // Connected ones with clean sessions.
    std::vector<std::uint16_t> lanes;  // Of sessions and groups.
  };
  std::map<MemberNumber, Count> counts;  // Whatever is asked for.
  std::map<Bytes, std::map<MemberNumber, Wanted>> filters;
  bool has_more = false;
};

}  // namespace naru::broker
