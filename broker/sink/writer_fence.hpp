// broker/sink/writer_fence.hpp
//
// WriterFence keeps a Kafka sink exactly-once when a replicated lane changes its leader.
//
// Each lane records the producer that writes it. A node sends a lane's records only after it has
// committed its own producer there, which a deposed leader cannot do. Before it replaces another
// node's producer, it initializes that node's transactional id. This ends the open transaction,
// makes Kafka reject whatever that producer still sends, and yields the offsets that Kafka has.
//
// Used on the sink's thread. Owned by SinkDriver. Fences one node at a time.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "broker/sink/sink_host.hpp"

namespace naru::broker {

class WriterFence final : private SinkTargetOwner {
 public:
  // Calls `then` on the sink's thread, whether or not the claims were committed.
  using Commit = std::function<void(std::vector<SinkClaim> claims, std::function<void()> then)>;
  using Warn = std::function<void(BytesView why)>;  // An attempt has failed, and will be repeated.

  WriterFence(SinkLoop& loop, std::uint64_t node, Commit commit, Warn warn, Rng rng)
      : loop_(loop),
        commit_(std::move(commit)),
        warn_(std::move(warn)),
        rng_(rng),
        writer_{node, 0} {}

  // This node's target has been replaced, and has not initialized its transactions yet.
  void on_target_opened() { is_initialized_ = false; }
  // Returns true the first time after on_target_opened(): then all lanes must be claimed again.
  bool on_own_marks(const std::vector<SinkPlace>& marks);

  // Sets is_unclaimed, and starts to claim those lanes.
  void screen(std::vector<SinkLane>& lanes);
  // Returns ordinary offset commits as claims, which a lane with another writer ignores.
  std::vector<SinkClaim> claims_for(const std::vector<SinkPlace>& offsets) const;

 private:
  void claim(const std::vector<SinkPlace>& marks);
  void finish_after(Duration pause);

  void on_target_ready(const std::vector<SinkPlace>& held) override { former_marks_ = held; }
  void on_target_failed(BytesView why) override { failure_ = why; }
  void on_target_trouble(BytesView) override {}  // This node's own target reports the same.
  void on_target_away() override {}
  void on_delivered(SinkPlace) override {}  // Nothing is sent to the former writer's target.
  void on_refused(SinkPlace, Refusal, BytesView) override {}
  void on_told() override;

  SinkLoop& loop_;
  const Commit commit_;
  const Warn warn_;
  Rng rng_;
  SinkWriter writer_;
  bool is_initialized_ = false;
  std::vector<SinkPlace> own_marks_;
  std::vector<SinkLane> claiming_;  // As they were before the fence. Empty when idle.
  std::optional<std::vector<SinkPlace>> former_marks_;
  Bytes failure_;
  std::unique_ptr<SinkTarget> former_;
};

}  // namespace naru::broker
