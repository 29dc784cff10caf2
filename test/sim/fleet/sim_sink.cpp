// test/sim/fleet/sim_sink.cpp
#include "test/sim/fleet/sim_sink.hpp"

#include "broker/shard/sink_calls.hpp"
#include "storage/tables/meta.hpp"
#include "storage/tables/schema.hpp"

namespace naru::test {

using broker::ShardCore, broker::SinkIdentity;

SimSink::SimSink(Server& server, ModelKafka& kafka, Options options, Rng rng)
    : server_(server),
      node_(*server.node()),
      kafka_(kafka),
      options_(complete(std::move(options))),
      skipped_(server.options.clock.skipped),
      is_paused_(options_.plan.paused),
      driver_(*this, *this, options_.plan, rng) {
  node_.on_commit = [this] { wake(); };
  driver_.begin();
  turn_at_ = now();
}

SimSink::~SimSink() { node_.on_commit = nullptr; }

SimSink::Options SimSink::complete(Options options) const {
  broker::SinkPlan& plan = options.plan;
  plan.paused = !storage::read_paused_sinks(server_.disk).value().names.empty();
  if (plan.settings.is_atomic && server_.world.is_cluster()) plan.fenced_writer = node_id();
  return options;
}

void SimSink::set_paused(bool is_paused) {
  is_paused_ = is_paused;
  storage::PausedSinksRow paused;
  if (is_paused) paused.names.push_back(options_.plan.identity.name);
  node_.post(0, [row = storage::encode_row(paused)](ShardCore& core) {
    core.lanes().put_meta(storage::paused_sinks_key, row);
  });
  post([this, is_paused] { driver_.set_paused(is_paused); });
}

broker::SinkFacts SimSink::facts() const {
  broker::SinkFacts facts = broker::facts_of(options_.plan);
  driver_.update_facts(facts);
  facts.since = std::chrono::duration_cast<Seconds>(now() - driver_.core().since());
  return facts;
}

std::uint64_t SimSink::take_lost() {
  const std::uint64_t lost = driver_.core().counters().lost;
  return lost - std::exchange(taken_lost_, lost);
}

// ---- the shards --------------------------------------------------------------------------------

void SimSink::commit_on_shards(const Submit& submit, std::function<void(bool)> then) {
  struct Answers {
    std::uint16_t missing;
    std::function<void(bool)> then;
    bool are_ok = true;
  };
  const auto answers = std::make_shared<Answers>(Answers{node_.shards(), std::move(then)});
  for (std::uint16_t shard = 0; shard < node_.shards(); ++shard) {
    server_.api().post_commit(shard, submit, [answers](bool is_committed) {
      answers->are_ok = answers->are_ok && is_committed;
      if (--answers->missing == 0) answers->then(answers->are_ok);
    });
  }
}

void SimSink::look_at_lanes(const SinkIdentity& sink,
                            std::function<void(std::vector<broker::SinkLane>)> then) {
  const auto lanes = std::make_shared<std::vector<broker::SinkLane>>();
  commit_on_shards(
      [this, &sink, lanes](ShardCore& core, std::uint64_t request) {
        broker::SinkLook look = look_at_sink_lanes(core, sink, server_.world.is_cluster());
        std::ranges::move(look.lanes, std::back_inserter(*lanes));
        return !look.starts.empty() && put_sink_claims(core, sink, look.starts, request);
      },
      [lanes, then = std::move(then)](bool) { then(std::move(*lanes)); });
}

void SimSink::commit_offsets(const SinkIdentity& sink, std::vector<broker::SinkPlace> offsets,
                             std::function<void(bool)> then) {
  commit_on_shards(
      [&sink, offsets = std::move(offsets)](ShardCore& core, std::uint64_t request) {
        return put_sink_offsets(core, sink, offsets, request);
      },
      std::move(then));
}

void SimSink::commit_claims(const SinkIdentity& sink, std::vector<broker::SinkClaim> claims,
                            std::function<void(bool)> then) {
  commit_on_shards(
      [&sink, claims = std::move(claims)](ShardCore& core, std::uint64_t request) {
        return put_sink_claims(core, sink, claims, request);
      },
      std::move(then));
}

void SimSink::bury(const SinkIdentity& sink, const storage::StreamRow& row, std::uint64_t read_at,
                   const broker::SinkCore::Bury& why, std::function<void(Burial)> then) {
  const auto outcome = std::make_shared<Burial>();
  server_.api().post_commit(
      static_cast<std::uint16_t>(why.place.lane % node_.shards()),
      [this, outcome, letter = make_sink_letter(sink, row, read_at, why)](ShardCore& core,
                                                                          std::uint64_t request) {
        *outcome = put_sink_letter(core, *this, letter, request);
        return *outcome == Burial::stored;
      },
      [outcome, then = std::move(then)](bool is_committed) {
        then(is_committed ? *outcome : Burial::failed);
      });
}

// ---- the target --------------------------------------------------------------------------------

std::unique_ptr<broker::SinkTarget> SimSink::make_producer(broker::SinkTargetOwner& owner,
                                                           std::uint64_t transactional_id,
                                                           bool names_bad_records) {
  const std::uint64_t number = ++producers_made_;
  auto producer = std::make_unique<ModelProducer>(
      server_.world, kafka_, owner,
      ModelProducer::Options{node_id(), transactional_id, names_bad_records,
                             [this, number] { producers_.erase(number); }});
  producers_[number] = producer.get();
  return producer;
}

std::unique_ptr<broker::SinkTarget> SimSink::make_target(broker::SinkTargetOwner& owner,
                                                         const broker::SinkBatches& batches) {
  return make_producer(owner, options_.plan.settings.is_atomic ? node_id() : 0,
                       options_.names_bad_records || batches.single);
}

// ---- the event loop ----------------------------------------------------------------------------

Instant SimSink::now() const { return server_.options.clock.local(server_.world.now()) + ahead_; }

void SimSink::wake() {
  if (std::exchange(is_awake_, true)) return;
  post([this] {
    is_awake_ = false;
    driver_.on_news();
  });
}

void SimSink::on_turn_end(Instant next) {
  turn_at_ = next;
  const broker::SinkCore& core = driver_.core();
  if (std::exchange(traced_state_, core.state()) == core.state()) return;
  server_.world.trace(server_.name, "'s sink is ", name(core.state()), ' ', core.last_error());
  if (core.state() == broker::SinkCore::State::stalled) server_.world.count("sink: stalls");
}

Instant SimSink::next_timer() const {
  return work_.empty() ? turn_at_ : std::min(turn_at_, work_.begin()->first);
}

// The beats go on, or the driver would take the skip for a suspended process.
void SimSink::follow_skip() {
  const Millis skipped = server_.options.clock.skipped;
  Duration left = skipped - std::exchange(skipped_, skipped);
  if (next_timer() == Instant::never()) return;
  for (left = std::min(left, next_timer() - now()); left > Duration{0};) {
    const Duration beat = std::min<Duration>(left, broker::SinkDriver::beat_every);
    driver_.beat();
    ahead_ += beat;
    left -= beat;
  }
}

void SimSink::step() {
  follow_skip();
  if (now() >= beat_at_) driver_.beat();
  while (!work_.empty() && work_.begin()->first <= now()) work_.extract(work_.begin()).mapped()();
  if (now() >= turn_at_) driver_.turn();
  // A producer's step can destroy producers, and make new ones.
  for (auto each = producers_.begin(); each != producers_.end();) {
    const auto [number, producer] = *each;
    producer->step();
    each = producers_.upper_bound(number);
  }
}

bool SimSink::is_busy() const {
  constexpr Millis short_timer{60};
  return next_timer() <= now() + short_timer ||
         std::ranges::any_of(producers_, [](const auto& each) { return each.second->is_busy(); });
}

WallMillis SimSink::next_event() const {
  const bool may_refuse = kafka_.outage != ModelKafka::Outage::none || kafka_.has_bad_reports();
  const bool awaits_target =
      may_refuse && driver_.core().state() == broker::SinkCore::State::stalled;
  if (next_timer() == Instant::never() || awaits_target || server_.is_disk_full()) return no_event;
  const Millis wait = std::chrono::ceil<Millis>(std::max(next_timer() - now(), Duration{0}));
  return server_.world.wall() + static_cast<WallMillis>(wait.count());
}

}  // namespace naru::test
