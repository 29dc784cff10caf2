// broker/sink/sink_host.hpp
//
// What a SinkDriver needs from outside. SinkHost is the node, with its store and its lanes.
// SinkLoop is the event loop of one sink, which also makes its targets and writes its log.
//
// Interfaces. narud implements them in Sinks and SinkLink, the simulator in virtual time.
#pragma once

#include <functional>
#include <memory>

#include "broker/rules/rule_snapshot.hpp"
#include "broker/sink/sink_target.hpp"
#include "storage/kv/kv_store.hpp"

namespace naru::broker {

struct SinkIdentity {
  Bytes name;
  Bytes stream;
};

class SinkHost {
 public:
  enum class Burial : std::uint8_t {
    stored,
    failed,
    outdated,  // An erasure may cover the row. Read it again.
  };

  virtual ~SinkHost() = default;
  virtual Instant now() const = 0;
  virtual const storage::KvStore& store() const = 0;
  virtual RuleSnapshot rules() const = 0;
  // Rises with each erasure, once store() no longer returns its records.
  virtual std::uint64_t erasure_serial() const = 0;
  // `then` is called once, on a thread of the host's.
  virtual void look_at_lanes(const SinkIdentity& sink,
                             std::function<void(std::vector<SinkLane>)> then) = 0;
  virtual void commit_offsets(const SinkIdentity& sink, std::vector<SinkPlace> offsets,
                              std::function<void(bool ok)> then) = 0;
  virtual void commit_claims(const SinkIdentity& sink, std::vector<SinkClaim> claims,
                             std::function<void(bool ok)> then) = 0;
  // `read_at` is erasure_serial() from before the row was read.
  virtual void bury(const SinkIdentity& sink, const storage::StreamRow& row, std::uint64_t read_at,
                    const SinkCore::Bury& why, std::function<void(Burial)> then) = 0;
};

// Only post() may be called on another thread than the sink's.
class SinkLoop {
 public:
  virtual ~SinkLoop() = default;
  // Both run the work later on the sink's thread, unless the sink has stopped by then.
  virtual void post(std::function<void()> work) = 0;
  virtual void post_after(Duration delay, std::function<void()> work) = 0;
  // Posts a call of SinkDriver::on_news(), unless one is pending.
  virtual void wake() = 0;

  virtual std::unique_ptr<SinkTarget> make_target(SinkTargetOwner& owner,
                                                  const SinkBatches& batches) = 0;
  // Makes a target with the transactional id of that node; see WriterFence.
  virtual std::unique_ptr<SinkTarget> make_former(SinkTargetOwner& owner, std::uint64_t node) = 0;

  // The driver has nothing left to do, and wants a turn() at `next`, which can be never.
  virtual void on_turn_end(Instant next) = 0;
  // The sink's thread was free at this time.
  virtual void on_beat(Instant now) = 0;
  virtual void on_dead_letter(BytesView key, BytesView why) = 0;
  virtual void on_fence_failed(BytesView why) = 0;
  virtual void on_damage(BytesView damage) = 0;  // See SinkTargetOwner::on_target_damaged().
};

}  // namespace naru::broker
