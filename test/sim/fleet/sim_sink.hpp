// test/sim/fleet/sim_sink.hpp
//
// SimSink runs the real SinkDriver on one run of a node. It stands where Sinks and SinkLink stand
// in narud.
//
// A timer of the sink is an event in the calendar: when the world skips time, the sink's clock
// follows up to that timer. While only the end of a fault can help, the timer is no event. The sink
// then retries once after each skip.
#pragma once

#include "broker/sink/sink_driver.hpp"
#include "test/sim/fleet/model_producer.hpp"

namespace naru::test {

class SimSink final : private broker::SinkHost, private broker::SinkLoop {
 public:
  struct Options {
    broker::SinkPlan plan;           // Its `paused` and `fenced_writer` are filled in.
    bool names_bad_records = false;  // See ModelProducer.
    // The sink says that it has stored a dead letter with this key.
    std::function<void(Server&, BytesView key)> on_dead_letter;
  };

  // The server's node must outlive the sink.
  SimSink(Server& server, ModelKafka& kafka, Options options, Rng rng);
  ~SimSink() override;

  void step();
  bool is_busy() const;
  WallMillis next_event() const;

  void set_paused(bool is_paused);  // Lasts over restarts.
  bool is_paused() const { return is_paused_; }
  broker::SinkFacts facts() const;
  // Returns the number of records that the sink has counted as lost since the last call.
  std::uint64_t take_lost();

 private:
  using Submit = std::function<bool(broker::ShardCore&, std::uint64_t request)>;

  // ---- SinkHost
  Instant now() const override;
  const storage::KvStore& store() const override { return node_.reader(); }
  broker::RuleSnapshot rules() const override { return node_.shard(0).settings().rules; }
  std::uint64_t erasure_serial() const override { return node_.erasures().serial(); }
  void look_at_lanes(const broker::SinkIdentity& sink,
                     std::function<void(std::vector<broker::SinkLane>)> then) override;
  void commit_offsets(const broker::SinkIdentity& sink, std::vector<broker::SinkPlace> offsets,
                      std::function<void(bool ok)> then) override;
  void commit_claims(const broker::SinkIdentity& sink, std::vector<broker::SinkClaim> claims,
                     std::function<void(bool ok)> then) override;
  void bury(const broker::SinkIdentity& sink, const storage::StreamRow& row, std::uint64_t read_at,
            const broker::SinkCore::Bury& why, std::function<void(Burial)> then) override;

  // ---- SinkLoop
  void post(std::function<void()> work) override { post_after({}, std::move(work)); }
  void post_after(Duration delay, std::function<void()> work) override {
    work_.emplace(now() + delay, std::move(work));
  }
  void wake() override;
  std::unique_ptr<broker::SinkTarget> make_target(broker::SinkTargetOwner& owner,
                                                  const broker::SinkBatches& batches) override;
  std::unique_ptr<broker::SinkTarget> make_former(broker::SinkTargetOwner& owner,
                                                  std::uint64_t node) override {
    return make_producer(owner, node, false);
  }
  void on_turn_end(Instant next) override;
  void on_beat(Instant at) override { beat_at_ = at + broker::SinkDriver::beat_every; }
  void on_dead_letter(BytesView key, BytesView) override { options_.on_dead_letter(server_, key); }
  void on_fence_failed(BytesView) override { server_.world.count("sink: fences failed"); }
  void on_damage(BytesView damage) override { server_.world.fail(Bytes{damage}); }

  std::uint64_t node_id() const { return node_.shard(0).settings().node; }
  Options complete(Options options) const;
  std::unique_ptr<broker::SinkTarget> make_producer(broker::SinkTargetOwner& owner,
                                                    std::uint64_t transactional_id,
                                                    bool names_bad_records);
  // Calls `then` when every shard has answered.
  void commit_on_shards(const Submit& submit, std::function<void(bool ok)> then);
  Instant next_timer() const;
  void follow_skip();

  Server& server_;
  SimNode& node_;
  ModelKafka& kafka_;
  const Options options_;
  Millis skipped_;    // The server's, at the last step.
  Duration ahead_{};  // The part of the skipped time that the sink's clock has followed.
  Instant turn_at_, beat_at_;
  std::multimap<Instant, std::function<void()>> work_;
  bool is_awake_ = false;  // Set while a call of on_news() is in `work_`.
  bool is_paused_;
  broker::SinkCore::State traced_state_ = broker::SinkCore::State::connecting;
  std::uint64_t taken_lost_ = 0;
  std::uint64_t producers_made_ = 0;
  std::map<std::uint64_t, ModelProducer*> producers_;  // Those that exist, by their number.
  broker::SinkDriver driver_;
};

}  // namespace naru::test
