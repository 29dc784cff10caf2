// broker/session/front/recent_refusals.hpp
//
// RecentRefusals remembers the last refused connection of each client id, for the API. Anybody can
// claim an id, so an entry says only that somebody has tried.
//
// No IO. Used on one shard. Owned by FrontContext. It keeps the newest `capacity` ids in memory.
#pragma once

#include <list>
#include <map>

#include "broker/session/context/shard_output.hpp"

namespace naru::broker {

class RecentRefusals {
 public:
  static constexpr std::size_t capacity = 4'096;

  struct Refusal {
    Bytes client_id, user, address, cause;
    WallMillis at = 0;
    std::uint64_t count = 0;
    ConnectionId connection = 0;
  };

  // Of several calls for one connection, the first counts.
  void add(ConnectionId connection, const Denial& denial, WallMillis at);
  // Returns null if there is none.
  const Refusal* find(BytesView client_id) const;
  void forget(BytesView client_id);

 private:
  std::list<Refusal> refusals_;                              // The oldest first.
  std::map<BytesView, std::list<Refusal>::iterator> by_id_;  // The keys point into the list.
};

}  // namespace naru::broker
