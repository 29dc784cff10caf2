// broker/services/backup/erasure_replay.hpp
//
// ErasureReplay repeats the erasures that a restore has undone, while this node leads the record
// set. Each is a record of pending_erasure_kind, which is deleted when the erasure is complete.
//
// Used on shard 0. Owned by Services.
#pragma once

#include "broker/backup/decision.hpp"
#include "broker/records/record_mirror.hpp"

namespace naru::broker {

class ErasureReplay {
 public:
  // `serve` answers a request with its route alone, so that the erasure is not noted again. `call`
  // must outlive the service, and is abandoned when the node stops.
  ErasureReplay(const Call& call, const RecordMirror& mirror, Serve serve)
      : call_(call), mirror_(mirror), serve_(std::move(serve)) {}

  awaitable<bool> try_all();  // Tries each erasure once. Returns true if none was pending.
  awaitable<void> run();      // Until none is pending. Only a restore adds one.
  Bytes problem() const;      // Empty if none is pending.

 private:
  std::vector<std::pair<Bytes, Bytes>> pending() const;  // Names and values.
  awaitable<HttpResponse> erase(Decision decision);

  const Call& call_;
  const RecordMirror& mirror_;
  const Serve serve_;
  Bytes failure_;  // Of the last erasure that has failed.
};

}  // namespace naru::broker
