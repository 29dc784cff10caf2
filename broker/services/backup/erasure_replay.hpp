// broker/services/backup/erasure_replay.hpp
//
// ErasureReplay repeats the erasures that a restore has undone, while this node leads the record
// set. Each is a record of pending_erasure_kind, which is deleted when the erasure is complete.
//
// Used on shard 0. Owned by Services.
#pragma once

#include "broker/backup/decision.hpp"
#include "broker/calls/wire_fields.hpp"
#include "broker/records/record_mirror.hpp"

namespace naru::broker {

// Runs on the leader of the device's lane, and spares what is newer than the decision.
struct RepeatErasure {
  static constexpr BytesView op = "repeat_erasure";
  struct Request {
    Bytes decision;  // The value of its record.
    NARU_WIRE_FIELDS(Request, decision)
  };
  struct Reply {
    NARU_WIRE_FIELDS(Reply)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

class ErasureReplay {
 public:
  // `call` must outlive the service, and is abandoned when the node stops.
  ErasureReplay(const Call& call, const RecordMirror& mirror) : call_(call), mirror_(mirror) {}

  awaitable<bool> try_all();  // Tries each erasure once. Returns true if none was pending.
  awaitable<void> run();      // Until none is pending. Only a restore adds one.
  Bytes problem() const;      // Empty if none is pending.

 private:
  std::vector<std::pair<Bytes, Decision>> pending() const;  // With their names, oldest first.

  const Call& call_;
  const RecordMirror& mirror_;
  Bytes failure_;  // Of the last erasure that has failed.
};

}  // namespace naru::broker
