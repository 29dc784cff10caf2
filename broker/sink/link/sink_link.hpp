// broker/sink/link/sink_link.hpp
//
// SinkLink is the edge around one SinkCore: a thread that reads the stream from the store, gives
// records to the target, and has the lanes commit how far it came.
//
// Edge. Its own thread; wake(), set_paused(), facts() and stop() on any.
// Owned by:   Sinks (broker/app/pipeline/sinks.hpp); the host must outlive it.
// Bounded by: SinkSettings. Its one lock guards the facts.
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <thread>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "broker/sink/link/letter_log.hpp"
#include "broker/sink/link/sink_target.hpp"
#include "broker/sink/link/writer_fence.hpp"
#include "broker/sink/resend_filter.hpp"
#include "broker/sink/sink_facts.hpp"
#include "storage/base/rate_limit.hpp"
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

class SinkLink final : public SinkTargetOwner {
 public:
  using MakeTarget = std::function<std::unique_ptr<SinkTarget>(
      boost::asio::io_context& context, SinkTargetOwner& owner, const SinkBatches& batches)>;
  struct Plan {
    SinkIdentity identity;
    std::string kind, target;  // For people.
    SinkSettings settings;
    SinkRecords records;
    MakeTarget make_target;
    bool paused = false;
    // Both are set only for an exactly-once sink of a replicated cluster.
    WriterFence::MakeFormer make_former{};
    std::uint64_t node = 0;
  };

  SinkLink(SinkHost& host, Plan plan, Rng rng);
  ~SinkLink() override { stop(); }

  void start();
  void wake();  // Something was committed, perhaps to the stream.
  void set_paused(bool paused);
  SinkFacts facts() const;
  const SinkIdentity& identity() const { return plan_.identity; }
  // Reads nothing more; what is under way has a second to arrive and to be committed.
  void begin_stop();
  bool stop();  // False: its target hangs, and its thread goes on using the host and this.

  // ---- SinkTargetOwner ----
  void on_target_ready(const std::vector<SinkPlace>& held) override;
  void on_target_failed(BytesView why) override { core_.on_failed(why, host_.now()); }
  void on_target_damaged(BytesView damage) override;
  void on_target_trouble(BytesView why) override { core_.on_trouble(why); }
  void on_target_away() override { core_.on_away(host_.now()); }
  void on_target_collecting() override { core_.on_collecting(host_.now()); }
  void on_delivered(SinkPlace place) override { core_.on_delivered(place, host_.now()); }
  void on_refused(SinkPlace place, Refusal refusal, BytesView why) override {
    core_.on_refused(place, refusal, why, host_.now());
  }
  void on_told() override { turn(); }

 private:
  void make_fence(Rng rng);
  void beat();
  // Tells the core if a beat is overdue at `now`.
  void check_suspension(Instant now);
  void turn();
  std::optional<SinkCore::Action> next_action();
  // Returns true if the store lacks a record that the target still holds, or cannot be read.
  bool holds_erased_record() const;
  // Returns false if the lane cannot be read yet. The core then repeats its Read.
  bool read_ahead(LaneId lane);
  void perform(SinkCore::Look);
  void perform(const SinkCore::Open& open);
  void perform(SinkCore::Close) { target_.reset(); }
  void perform(const SinkCore::Read& read);
  void perform(SinkCore::Commit& commit);
  void perform(const SinkCore::Bury& bury);
  void on_burial(const SinkCore::Bury& bury, BytesView key, SinkHost::Burial outcome);
  void pass_samples(const SinkLane& lane);
  void log_loss(bool is_last);
  void tell_state();
  void keep_facts();
  void arm_timer(Instant at);
  void end_if_at_rest();

  SinkHost& host_;
  const Plan plan_;
  boost::asio::io_context context_{1};
  boost::asio::steady_timer timer_{context_}, stop_timer_{context_}, beat_timer_{context_};
  bool stopping_ = false;
  SinkCore core_;
  ResendFilter filter_{plan_.identity.stream, plan_.identity.name,
                       plan_.settings.keeps_records_whole};
  RecordZones zones_;  // Renewed with each Look, so the rules are not older than a record.
  LetterLog letters_;
  RateLimit loss_lines_{Seconds{60}};
  std::unique_ptr<SinkTarget> target_;
  std::optional<WriterFence> fence_;
  struct Logged {
    SinkCore::State state = SinkCore::State::connecting;
    std::uint64_t lost = 0;
  } logged_;
  std::uint64_t erasures_checked_ = 0;  // The host's erasure_serial() at the last check.
  std::atomic<Instant> beat_{};         // When its thread was last free.
  struct Shared {
    std::atomic<bool> is_awake{false};  // It has been told that there is news.
    mutable std::mutex mutex;           // Guards the rest.
    SinkFacts facts;
    Instant state_since{};
  } shared_;
  std::promise<void> ended_;
  std::thread thread_;
};

}  // namespace naru::broker
