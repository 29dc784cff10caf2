// broker/sink/link/sink_link.hpp
//
// SinkLink is the edge around one SinkDriver: its thread, its timers and its log.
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
#include "broker/sink/sink_driver.hpp"
#include "storage/base/rate_limit.hpp"

namespace naru::broker {

class SinkLink final : private SinkLoop {
 public:
  using MakeTarget = std::function<std::unique_ptr<SinkTarget>(
      boost::asio::io_context& context, SinkTargetOwner& owner, const SinkBatches& batches)>;
  // Makes a target with the transactional id of that node.
  using MakeFormer = std::function<std::unique_ptr<SinkTarget>(
      boost::asio::io_context& context, SinkTargetOwner& owner, std::uint64_t node)>;
  struct Plan : SinkPlan {
    MakeTarget make_target{};
    MakeFormer make_former{};  // Set together with `fenced_writer`.
  };

  SinkLink(SinkHost& host, Plan plan, Rng rng);
  ~SinkLink() override { stop(); }

  void start();
  void wake() override;  // Something was committed, perhaps to the stream.
  void set_paused(bool paused);
  SinkFacts facts() const;
  const SinkIdentity& identity() const { return plan_.identity; }
  // Reads nothing more; what is under way has a second to arrive and to be committed.
  void begin_stop();
  bool stop();  // False: its target hangs, and its thread goes on using the host and this.
  // Returns the committed offsets, or nothing unless the sink has come to rest and knows its lanes.
  // REQUIRES: stop() has returned true.
  std::optional<std::vector<SinkLane>> lanes_at_rest() const;

 private:
  // ---- SinkLoop ----
  void post(std::function<void()> work) override;
  void post_after(Duration delay, std::function<void()> work) override;
  std::unique_ptr<SinkTarget> make_target(SinkTargetOwner& owner,
                                          const SinkBatches& batches) override {
    return plan_.make_target(context_, owner, batches);
  }
  std::unique_ptr<SinkTarget> make_former(SinkTargetOwner& owner, std::uint64_t node) override {
    return plan_.make_former(context_, owner, node);
  }
  void on_turn_end(Instant next) override;
  void on_beat(Instant now) override { beat_ = now; }
  void on_dead_letter(BytesView key, BytesView why) override {
    letters_.add(key, why, host_.now());
  }
  void on_fence_failed(BytesView why) override;
  void on_damage(BytesView damage) override;

  void beat();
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
  SinkDriver driver_;
  LetterLog letters_;
  RateLimit loss_lines_{Seconds{60}};
  struct Logged {
    SinkCore::State state = SinkCore::State::connecting;
    std::uint64_t lost = 0;
  } logged_;
  std::atomic<Instant> beat_{};  // When its thread was last free.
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
