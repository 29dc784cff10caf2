// broker/session/front/read_gate.hpp
//
// ReadGate decides whether the next packet of a connection is processed now. If not, it pauses the
// connection, so that TCP slows the client down, and lists it in ShardOutput::resumed later.
//
// A connection is paused by a ReadBlock, a full output buffer, too many pending acknowledgements,
// backpressure, a rate limit, or when the event loop iteration has used up its TurnBudget.
//
// No IO. Used on one shard's thread and owned by Front. It keeps one id per paused connection.
#pragma once

#include <algorithm>
#include <vector>

#include "broker/mqtt/decoder.hpp"
#include "broker/session/context/shard_routes.hpp"
#include "broker/session/context/turn_budget.hpp"
#include "broker/session/front/disconnector.hpp"
#include "broker/session/front/throttle.hpp"

namespace naru::broker {

class ReadGate {
 public:
  ReadGate(FrontContext& context, Disconnector& disconnector, const ShardRoutes& routes,
           TurnBudget& budget)
      : context_(context),
        disconnector_(disconnector),
        routes_(routes),
        budget_(budget),
        throttle_(context.settings, context.counters) {}

  // ---- before a packet is decoded ----
  // Returns true if the packet at the front of the non-empty `input` may be looked at.
  bool may_read(Connection& c, BytesView input);
  // `had_share`: the connection was served in this iteration, so others are resumed before it.
  void pause(Connection& c, bool had_share);
  // Returns true if the packet's header changed the connection's ReadState: call may_read() again.
  bool classify(Connection& c, const mqtt::Frame& frame);
  // Returns true if the packet exceeds a rate limit; the connection is then paused or disconnected.
  bool exceeds_rate(Connection& c, const mqtt::Frame& frame) {
    return (c.reading.rate || context_.settings.low_memory) && enforce_rate(c, frame);
  }

  // ---- once its topic is known ----
  // Returns true if the publish must be offered again later, because matching it is costly or it
  // would add to a full queue. `is_stored`: it is written to disk even without a subscriber.
  bool defers_publish(Connection& c, BytesView topic, mqtt::Qos qos, bool is_stored);

  // ---- after it was processed ----
  void charge_rate(Connection& c, const mqtt::Frame& frame) {
    if (c.reading.rate) throttle_.charge(*c.reading.rate, frame);
  }
  // While memory is short, the bytes that rules add to a publish count towards its client's rate.
  void charge_growth(Connection& c, std::size_t bytes) {
    if (c.reading.rate && context_.settings.low_memory) c.reading.rate->bytes.take(bytes);
  }
  // For a publish that awaits its commit. Its lane may be on another node, which has no budget for
  // this client. So a client has at most a turn's worth of work in flight, and one publish more.
  void charge_pending(Connection& c, std::uint64_t steps) {
    c.inbound.rule_steps += static_cast<std::uint32_t>(std::min(steps, limits::steps_of_turn));
    if (c.inbound.rule_steps >= limits::steps_of_turn) c.reading.block(ReadBlock::draining_acks);
  }

  // Applies the configured rate limits to the connection.
  void update_rate(Connection& c) { throttle_.fit(c.reading.rate, context_.now); }
  // Resumes a paused connection whose last question to acl_http_url was answered.
  void resume(Connection& c);
  void on_output_drained(Connection& c);
  // Resumes the paused connections that may be read again. Returns true if none stays paused.
  bool resume_paused();
  void on_time();
  Instant next_deadline() const { return throttle_.next(); }

 private:
  bool enforce_rate(Connection& c, const mqtt::Frame& frame);
  bool is_open(const Connection& c) const;

  FrontContext& context_;
  Disconnector& disconnector_;
  const ShardRoutes& routes_;
  TurnBudget& budget_;
  Throttle throttle_;
  std::vector<ConnectionId> paused_;
  std::vector<ConnectionId> served_;  // Paused after some of their packets, in this iteration.
};

}  // namespace naru::broker
