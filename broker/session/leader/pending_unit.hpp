// broker/session/leader/pending_unit.hpp
//
// What a lane's leader remembers of a unit on its way to the disk: the records to apply, and what
// to say when it has come back; and what it has to come back to itself.
//
// Sans-IO values. Owned by LaneUnits. Bounded by the fronts' back-pressure.
#pragma once

#include <optional>
#include <vector>

#include "broker/session/hop/hop.hpp"
#include "storage/tables/records.hpp"

namespace naru::broker {

struct PendingRecord {
  storage::Record record;
  storage::MessageRef message;
  std::uint64_t journal_number = 0;  // Set when it is committed.
};
struct PendingReply {
  Place place = 0;
  Hop on_success;
  Hop on_failure;
};
struct SpoolPlace {  // Of a row in the spool.
  MemberNumber home = 0;
  std::uint64_t number = 0;
};
struct PendingUnit {
  std::vector<PendingRecord> records;
  std::vector<PendingReply> replies;
  std::uint64_t request = 0;          // Of the API.
  Bytes retained;                     // The topic whose retained message it stores.
  std::optional<SpoolPlace> spooled;  // What it takes out of the spool.
  std::size_t bytes = 0, filters = 0;
  bool follows_report = false;  // It may be lost together with a report that is not synced.
  bool is_abandoned = false;    // A lane of it is no longer led here, so its outcome is unknown.
};
struct Leave {
  hop::Detach detach;
  std::uint64_t epoch = 0;  // Of the connection that ended.
};
struct LatestCommand {
  storage::CommandRow row;
  // For each record in flight, oldest first: false if it only replaces the result. Nobody is
  // notified of such a record.
  std::vector<bool> in_flight;
};
// A delayed publish whose removal is on its way to the disk.
struct EndingDelayed {
  Bytes client_id, user;
  storage::MessageRef message;  // QoS 0: goes out behind it, at most once.
  // Why it is not published. Counted when the removal commits, because a failed one is repeated.
  enum class Drop : std::uint8_t { none, expired, lost } drop = Drop::none;
};
// A step of a command that found no room.
struct FailedCommand {
  LaneId lane = 0;
  Bytes device, id;
  storage::CommandState state{};
};
}  // namespace naru::broker
