// broker/replication/payloads/lent_payloads.hpp
//
// LentPayloads knows the payloads of recent broadcasts, from snapshots and logs. The first lane
// that names a payload writes it to the journal, and the entries of later lanes borrow it from
// there.
//
// No IO. Used on the replication thread. Owned by LaneReplicaContext. Bounded by the payloads of
// the unwritten chunks, and by a name for each queued broadcast until the refill ends.
#pragma once

#include <map>
#include <vector>

#include "broker/replication/host/peer_messages.hpp"
#include "storage/tables/horizon.hpp"

namespace naru::broker {

class LentPayloads {
 public:
  struct Known {
    Bytes bytes;               // Until it is stored.
    std::uint64_t lender = 0;  // Its journal entry, once it is stored.
  };

  explicit LentPayloads(storage::Horizon& horizon) : horizon_(horizon) {}

  // Returns false if a payload is neither included nor known.
  bool can_resolve(const std::vector<peer::SharedPayload>& payloads) const;
  // Returns true if any of them is not stored yet. REQUIRES: can_resolve().
  bool add(std::vector<peer::SharedPayload> payloads);
  const Known* find(BytesView name) const;  // Returns null if it is unknown.
  void on_stored(BytesView name, std::uint64_t journal_number);
  // Call when no chunk waits to be prepared.
  void clear();

 private:
  storage::Horizon& horizon_;
  std::map<Bytes, Known, std::less<>> known_;
};

}  // namespace naru::broker
