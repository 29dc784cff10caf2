// broker/services/erasure/record_search.hpp
//
// RecordSearch reads the streams of the lanes that this node leads, for an erasure: all that can
// have the device's key, and the dead letters and audit records of every lane. It counts the
// covered records. Those that key and time of receipt do not reveal, it names by offset, so that
// replicas need no rules to agree.
//
// A coroutine on shard 0, which reads in bounded steps. Owned by an API request. Bounded by 100,000
// offsets.
#pragma once

#include <map>
#include <set>

#include "broker/calls/control.hpp"
#include "broker/fleet/erasure/message_erasure.hpp"

namespace naru::broker {

struct StreamSearch;

class RecordSearch {
 public:
  explicit RecordSearch(storage::ErasureScope scope) : scope_(std::move(scope)) {}

  // Reads what earlier calls have not read. Errc::invalid if a range has too many late records.
  // Other streams than those of a range's own lane get 10 s; report() names any that are left.
  awaitable<Result<void>> advance(Control* control);

  const storage::ErasureScope& scope() const { return scope_; }
  // Has an entry for each lane that was searched.
  NamedRecords named() const;
  ErasureReport report() const;
  // Returns when the device's covered reports were received, if that was after the range.
  std::set<WallMillis> late_arrivals() const;

 private:
  storage::ErasureScope scope_;
  std::map<LaneId, std::map<Bytes, std::shared_ptr<StreamSearch>>> lanes_;
  std::size_t named_count_ = 0;
};

}  // namespace naru::broker
