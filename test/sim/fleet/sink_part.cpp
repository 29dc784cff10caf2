// test/sim/fleet/sink_part.cpp
//
// A sink of the telemetry on each server, the outages of its target, and an operator who sometimes
// pauses it. SinkCheck has the promise.
#include "broker/rules/stream_note.hpp"
#include "test/sim/fleet/parts.hpp"
#include "test/sim/fleet/sim_sink.hpp"
#include "test/sim/fleet/sink_check.hpp"

namespace naru::test {
namespace {

class SinkPart final : public Part {
 public:
  explicit SinkPart(World& world)
      : world_(world),
        rng_(world.rng_for("sink")),
        kafka_(world, rng_.fork()),
        check_(world, world.chooses("exactly-once", 0.5)),
        options_(choose_options()) {
    if (world.chooses("flaky-target", 0.7))
      kafka_.faults = {.slow = 0.02, .failure = 0.02, .lost_answer = 0.03};
    if (world.chooses("bad-records", 0.4)) kafka_.faults.bad_report = 0.02;
    if (world.chooses("target-outages", 0.7)) outage_at_ = world.wall() + rng_.below(5 * day_ms);
    if (world.chooses("sink-pauses", 0.3)) pause_at_ = world.wall() + rng_.below(7 * day_ms);
    world.chooses("waits-for-sink", 0.5);
    kafka_.on_checked = [this](const KafkaExchange& write) { check_.on_checked(write); };
    kafka_.on_stored = [this](const KafkaExchange& write) { check_.on_stored(write); };
    kafka_.on_sent = [this](const KafkaExchange&) { has_written_ = true; };
  }

  void on_start(Server& server) override {
    if (!server.is_edge) sinks_[server.name].sink.emplace(server, kafka_, options_, rng_.fork());
  }
  void on_stop(Server& server) override { sinks_.erase(server.name); }

  void step() override {
    const bool is_cut_short = kafka_.outage != ModelKafka::Outage::none && world_.ends_outages();
    if (world_.wall() >= outage_at_ || is_cut_short) switch_outage();
    if (world_.wall() >= pause_at_ || (wants_pause_ && world_.ends_outages())) switch_pause();
    kafka_.step();
    for (Server* const server : world_.servers()) {
      if (server->is_running()) step_sink(*server, sinks_.at(server->name));
    }
  }

  bool is_busy() const override {
    return kafka_.is_busy() || std::ranges::any_of(sinks_, [](const auto& each) {
             return each.second.sink->is_busy();
           });
  }

  WallMillis next_event() const override {
    WallMillis next = std::min(outage_at_, pause_at_);
    for (const auto& [server, running] : sinks_) next = std::min(next, running.sink->next_event());
    return next;
  }

  void add_facts(const Server& server, broker::NodeFacts& facts) const override {
    if (const auto found = sinks_.find(server.name); found != sinks_.end())
      facts.sinks.push_back(found->second.sink->facts());
  }

  bool pause_sink(Server& server, std::string_view name, bool is_paused) override {
    if (server.is_edge || name != sink_name) return false;
    sinks_.at(server.name).sink->set_paused(is_paused);
    return true;
  }

  void calm() override {
    kafka_.faults = {.bad_report = kafka_.faults.bad_report};
    kafka_.outage = ModelKafka::Outage::none;
    wants_pause_ = false;
    outage_at_ = pause_at_ = no_event;
  }

  std::string unsettled() const override {
    for (const auto& [server, running] : sinks_) {
      const broker::SinkFacts facts = running.sink->facts();
      if (facts.state != broker::SinkCore::State::delivering || facts.lag.records != 0) {
        return " " + server + "'s sink is " + std::string{name(facts.state)} + " with " +
               std::to_string(facts.lag.records) + " records pending";
      }
    }
    return {};
  }

  void check() override { check_.check(); }

 private:
  struct Running {
    std::optional<SimSink> sink;
    bool is_switching = false;  // Set while a request to pause or resume it has no answer.
  };

  SimSink::Options choose_options() {
    broker::SinkPlan plan{.identity = {Bytes{sink_name}, Bytes{telemetry_stream}},
                          .kind = "kafka",
                          .target = "model",
                          .settings = {.is_atomic = world_.has("exactly-once")},
                          .records = broker::SinkRecords{std::nullopt}};
    if (rng_.chance(0.4)) plan.settings.records_max = 2 + rng_.below(20);
    // As with `start_at latest` on a sink that is older than each record.
    if (plan.settings.records_max % 2 == 1) plan.skips_before = 0;
    if (world_.options().planted == broker::PlantedFault::ignore_target_position)
      plan.planted = broker::SinkFault::ignore_target_position;
    if (world_.options().planted == broker::PlantedFault::hide_sink_stall)
      plan.planted = broker::SinkFault::hide_stall;
    return {std::move(plan), rng_.chance(0.3),
            [this](Server& server, BytesView key) { check_.on_dead_letter(server, key); }};
  }

  // Some last for longer than the retention.
  WallMillis some_time() {
    return 1 + rng_.below(rng_.chance(0.5) ? 20'000 : rng_.chance(0.5) ? 6 * hour_ms : 5 * day_ms);
  }

  void switch_outage() {
    using enum ModelKafka::Outage;
    if (std::exchange(kafka_.outage, none) != none) {
      world_.trace("kafka is back");
      outage_at_ = world_.wall() + rng_.below(8 * day_ms);
      return;
    }
    constexpr std::array outages = {std::pair{stall, "stalls"}, std::pair{away, "is away"},
                                    std::pair{failure, "fails"},
                                    std::pair{rejection, "rejects every record"},
                                    std::pair{denial, "denies other nodes' transactional ids"}};
    const bool has_fence = world_.is_cluster() && world_.has("exactly-once");
    const auto& [outage, text] = outages[rng_.below(outages.size() - (has_fence ? 0 : 1))];
    world_.trace("kafka ", text);
    world_.count("sink: outages");
    kafka_.outage = outage;
    outage_since_ = world_.wall();
    outage_at_ = outage_since_ + some_time();
  }

  void switch_pause() {
    wants_pause_ = !wants_pause_;
    pause_at_ = world_.wall() + (wants_pause_ ? some_time() : rng_.below(14 * day_ms));
    if (wants_pause_) world_.count("sink: pauses");
  }

  // The route that stores a pause for a whole cluster needs the RecordMirror, so the operator asks
  // each node, and again if a restart has brought an older state back.
  void request_switch(Server& server, Running& running) {
    running.is_switching = true;
    const Bytes target = "/v1/sinks/" + Bytes{sink_name} + (wants_pause_ ? "/pause" : "/resume");
    const auto on_reply = [this, &server](const Reply& reply) {
      if (reply.status == 0) return;
      if (reply.status != 200) world_.fail("the sink cannot be paused or resumed: " + reply.body);
      if (const auto found = sinks_.find(server.name); found != sinks_.end())
        found->second.is_switching = false;
    };
    world_.call("POST", world_.is_cluster() ? target + "?local=true" : target, {}, on_reply,
                &server);
  }

  // A loss that has ended is only a warning in the status (monitoring.md).
  bool is_loss_ongoing(const Server& server, const SimSink& sink) const {
    if (sink.facts().state == broker::SinkCore::State::paused) return true;
    // A denial leaves the other lanes alone, and a size limit can overtake those in a burst.
    const bool may_be_burst = std::ranges::any_of(server.streams, [](const auto& each) {
      return each.name == telemetry_stream && each.retention_bytes != 0;
    });
    if (kafka_.outage == ModelKafka::Outage::denial && may_be_burst) return false;
    return kafka_.outage != ModelKafka::Outage::none && world_.wall() > outage_since_ + minute_ms &&
           world_.wall() + minute_ms < outage_at_;
  }

  void step_sink(Server& server, Running& running) {
    SimSink& sink = *running.sink;
    has_written_ = false;
    sink.step();
    if (const std::uint64_t lost = sink.take_lost(); lost != 0) {
      check_.on_lost(server, lost);
      if (is_loss_ongoing(server, sink)) world_.note_harm(server, "its sink loses records");
    }
    if (sink.is_paused() != wants_pause_ && !running.is_switching) request_switch(server, running);
    // A crash at a random step would seldom leave a write in flight.
    if (has_written_ && world_.has("crashes") && !world_.is_calm() && rng_.chance(0.01)) {
      world_.count("sink: crashes during a write");
      server.stop(Server::Stop::crash, Millis{rng_.below(10'000)});
    }
  }

  World& world_;
  Rng rng_;
  ModelKafka kafka_;
  SinkCheck check_;
  const SimSink::Options options_;
  std::map<std::string, Running> sinks_;  // By server, while its node is up.
  // When an outage or a pause begins or ends next.
  WallMillis outage_at_ = no_event, pause_at_ = no_event;
  WallMillis outage_since_ = 0;
  bool wants_pause_ = false;
  bool has_written_ = false;  // Set if the sink's current step has sent records.
};

}  // namespace

std::unique_ptr<Part> make_sink(World& world) {
  return world.chooses("sink", 0.7) ? std::make_unique<SinkPart>(world) : nullptr;
}

}  // namespace naru::test
