// broker/sink/sink_driver.hpp
//
// SinkDriver carries out what one SinkCore decides. It reads the stream from the store, gives the
// records to the target, drops a target that holds an erased record, and has the lanes commit
// offsets and dead letters.
//
// No thread, timer or log of its own: see SinkLoop. Reads through KvStore only. Not thread-safe.
// Owned by:   SinkLink or the simulator. The host, the loop and the plan must outlive it.
// Bounded by: SinkSettings.
#pragma once

#include "broker/sink/resend_filter.hpp"
#include "broker/sink/sink_facts.hpp"
#include "broker/sink/sink_host.hpp"
#include "broker/sink/writer_fence.hpp"
#include "storage/base/fault_switch.hpp"

namespace naru::broker {

// The value of PlantedFault that this folder asks for. It lies below that enum's header.
enum class SinkFault : std::uint8_t { none, ignore_target_position, hide_stall };

struct SinkPlan {
  SinkIdentity identity;
  std::string kind, target;  // For people.
  SinkSettings settings;
  SinkRecords records;
  bool paused = false;
  // This node's id. Set only for an exactly-once sink of a replicated cluster.
  std::optional<std::uint64_t> fenced_writer{};
  // If set, a lane in which the sink has no offset yet starts at the records received from then on.
  std::optional<WallMillis> skips_before{};
  FaultSwitch<SinkFault> planted{};
};

// Returns the facts of a sink that has not started.
SinkFacts facts_of(const SinkPlan& plan);

class SinkDriver final : private SinkTargetOwner {
 public:
  static constexpr Seconds beat_every{1};

  SinkDriver(SinkHost& host, SinkLoop& loop, const SinkPlan& plan, Rng rng);

  // Call it once, before the first turn().
  void begin();
  // Call it every beat_every. An overdue beat shows that the process was suspended.
  void beat();
  // Does all that the core asks for, and then calls SinkLoop::on_turn_end().
  void turn();
  // Both end with a turn().
  void on_news();  // Something was committed, perhaps to the stream.
  void set_paused(bool paused);
  // Destroys the targets. Only core() and update_facts() may be called afterwards.
  void close();

  const SinkCore& core() const { return core_; }
  // Sets the facts that change, except for `since` and `damage`.
  void update_facts(SinkFacts& facts) const;

 private:
  // ---- SinkTargetOwner ----
  void on_target_ready(const std::vector<SinkPlace>& held) override;
  void on_target_failed(BytesView why) override { core_.on_failed(why, host_.now()); }
  void on_target_damaged(BytesView damage) override { loop_.on_damage(damage); }
  void on_target_trouble(BytesView why) override { core_.on_trouble(why); }
  void on_target_away() override { core_.on_away(host_.now()); }
  void on_target_collecting() override { core_.on_collecting(host_.now()); }
  void on_tried(SinkPlace place) override { core_.on_tried(place, host_.now()); }
  void on_delivered(SinkPlace place) override { core_.on_delivered(place, host_.now()); }
  void on_refused(SinkPlace place, Refusal refusal, BytesView why) override {
    core_.on_refused(place, refusal, why, host_.now());
  }
  void on_told() override { turn(); }

  void make_fence(std::uint64_t node, Rng rng);
  // Tells the core if a beat is overdue at `now`.
  void check_suspension(Instant now);
  std::optional<SinkCore::Action> next_action();
  // Returns true if the store lacks a record that the target still holds, or cannot be read.
  bool holds_erased_record() const;
  // Returns false if the lane cannot be read yet. The core then repeats its Read.
  bool read_ahead(LaneId lane);
  void perform(SinkCore::Look);
  // Returns true if it commits a first offset for some lanes, and then repeats the Look.
  bool commit_first_offsets(const std::vector<SinkLane>& lanes);
  void perform(const SinkCore::Open& open);
  void perform(SinkCore::Close) { target_.reset(); }
  void perform(const SinkCore::Read& read);
  void perform(SinkCore::Commit& commit);
  void perform(const SinkCore::Bury& bury);
  void on_burial(const SinkCore::Bury& bury, BytesView key, SinkHost::Burial outcome);
  void pass_samples(const SinkLane& lane);

  SinkHost& host_;
  SinkLoop& loop_;
  const SinkPlan& plan_;
  SinkCore core_;
  ResendFilter filter_{plan_.identity.stream, plan_.identity.name,
                       plan_.settings.keeps_records_whole};
  RecordZones zones_;  // Renewed with each Look, so the rules are not older than a record.
  std::unique_ptr<SinkTarget> target_;
  std::optional<WriterFence> fence_;
  std::uint64_t erasures_checked_ = 0;  // The host's erasure_serial() at the last check.
  Instant beat_{};                      // When its thread was last free.
};

}  // namespace naru::broker
