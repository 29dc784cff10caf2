// broker/records/change_record.hpp
//
// The one way to change a record that the nodes mirror: lock, refresh, decide, commit, unlock,
// announce. The lock lets a decision rely on other records, and on Call::mirror being current. It
// is released before the announcement, so a node that hangs does not hold up the next change.
//
// Coroutines on shard 0 of the node that leads the record set.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/session/leader/record_set.hpp"

namespace naru::broker {

struct RecordDecision {
  static RecordDecision put(Bytes value) { return {true, std::move(value)}; }
  static RecordDecision erase() { return {true, std::nullopt}; }
  // The record is right already. It is still announced, for a node that has missed it.
  static RecordDecision keep() { return {false, std::nullopt}; }

  bool writes = false;
  std::optional<Bytes> value;  // Empty to delete the record.
};

// Gets the record as it is, with version 0 if there is none. It is called again if the record has
// changed before the commit. The entry lives until the result is ready.
using Decide = std::function<awaitable<Served<RecordDecision>>(const RecordSet::Entry&)>;
// For a decision that does not wait.
Decide decide_at_once(std::function<Served<RecordDecision>(const RecordSet::Entry&)> decide);

struct RecordChange {
  BytesView kind;  // A constant, with a row in record_kinds.cpp.
  Bytes name;
  Decide decide;
  // Skips the lock, as a revocation must. The decision can then rely on its own record only.
  bool is_urgent = false;
  // Clear it to commit even while this node's mirror is slow or cannot be refreshed.
  bool needs_mirror = true;
};

struct ChangedRecord {
  // Adds the field `missing`, unless every node has confirmed the change.
  void add_missing_to(Json& body) const;

  RecordSet::Entry before;
  std::vector<std::uint16_t> missing;  // The nodes that have not confirmed the change.
};

// Refuses with the decision's refusal, with 409 if the format version lacks the kind, with 429 if
// other changes keep it waiting for too long, with 507 if the record set is full, and with 503 if
// the outcome is unknown.
awaitable<Served<ChangedRecord>> change_record(Call call, RecordChange change);

}  // namespace naru::broker
