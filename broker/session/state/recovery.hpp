// broker/session/state/recovery.hpp
//
// Brings lanes, retained messages and routes back from the store at a start.
//
// Reads through KvStore only; one thread, before any shard runs. Nothing is written.
// Bounded by: one pass over the tables and one scan of the journal, in which cost lies: about
// 4 microseconds an entry.
//
// Order: sessions, filters, cursors, outboxes, then the journal, so that every entry finds what
// it belongs to; then commands and streams.
//
// Lanes that have come from another node are brought back in the same way while shards run: into
// states that no shard has yet.
#pragma once

#include <bitset>
#include <functional>
#include <optional>

#include "broker/mqtt/routing/origin_node.hpp"
#include "broker/mqtt/routing/route_table.hpp"
#include "broker/session/state/arrived.hpp"
#include "broker/session/state/lane_state.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/tables/horizon.hpp"

namespace naru::broker {

struct RecoveryTarget {
  std::function<LaneState&(LaneId)> lane;
  std::function<void(BytesView topic, std::uint64_t version, storage::MessageRef)> retained;
  RouteTable& routes;
  storage::Horizon& horizon;
  // Other lanes are left alone. What their leaders owe may come again, and is to be known then.
  std::function<bool(LaneId)> leads = [](LaneId) { return true; };
  std::uint64_t node = 0;  // This one, as messages name where they came from.
  std::function<void(const Arrived&)> arrived = [](const Arrived&) {};  // From other nodes.
  // What waits for another node. False: it cannot be read.
  std::function<bool(MemberNumber node, std::uint64_t number, BytesView row)> spooled =
      [](MemberNumber, std::uint64_t, BytesView) { return true; };

  // The lanes are replicas: any message may be resent, and remembered origins have their own rows.
  bool is_replicated = false;

  // By another node: the one of its publisher's connection, or of its publisher's session.
  bool was_sent_here(const storage::MessageView& view) const {
    return !is_from_node(view.origin, node) || !leads(cluster::lane_of(view.sender));
  }
};

struct Recovered {
  std::uint64_t next_journal_number = 1;
  std::uint64_t sessions = 0;
  std::uint64_t queued = 0;  // Places in queues.
  std::uint64_t retained = 0;
  std::uint64_t entries = 0;     // Of the journal.
  std::uint64_t unreadable = 0;  // Rows this release could not read; left alone and counted.
  std::uint64_t gaps = 0;        // Places in queues whose entry is missing.
  // Lanes that others lead, with rows here: this node ended before it had erased them.
  std::bitset<cluster::lane_count> left_behind;
};

Result<Recovered> recover(const storage::KvStore& store, const RecoveryTarget& target);

// After recover(), for a store that may have lost its newest writes: skips the stream offsets that
// those may have used. The caller must commit `rows` before the lanes serve.
void skip_rolled_back_offsets(const RecoveryTarget& target, WallMillis now, storage::Batch& rows);

struct LaneSelection {
  std::vector<LaneId> lanes;  // Ascending.
  // The entries of the journal that are theirs, ascending. Nothing: all of it has to be looked at.
  std::optional<std::vector<std::uint64_t>> entries;
};
// Those alone, and nothing that is retained. What any lane owes may come again.
Result<Recovered> recover(const storage::KvStore& store, const RecoveryTarget& target,
                          const LaneSelection& only);

}  // namespace naru::broker
