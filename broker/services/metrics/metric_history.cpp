// broker/services/metrics/metric_history.cpp
#include "broker/services/metrics/metric_history.hpp"

#include <map>

#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <nlohmann/json.hpp>

#include "broker/net/http/no_throw.hpp"
#include "broker/services/metrics/counters.hpp"
#include "broker/services/metrics/scrape.hpp"
#include "broker/services/sinks/sink_json.hpp"

namespace naru::broker {
namespace {

constexpr WallMillis sample_interval_ms = 5'000;
constexpr std::size_t samples_max = 720;

Json history_json(Json samples, WallMillis until) {
  return {{"interval_s", sample_interval_ms / 1'000},
          {"until", until},
          {"samples", std::move(samples)}};
}

}  // namespace

awaitable<MetricHistory::Reading> MetricHistory::read() {
  const Scrape shards = co_await scrape_shards(&control_);
  Reading total;
  total.connections = shards.node.connections;
  total.received = shards.counters.publishes_in;
  total.sent = shards.counters.deliveries_out;
  total.dropped = dropped_messages(shards.counters);
  if (is_stopped_) co_return total;
  const NodeFacts facts = control_.facts();
  total.commit_waits = facts.commits.waits;
  const std::vector<SinkFacts> sinks = co_await ask_sinks(&control_, facts.sinks);
  for (const SinkFacts& sink : sinks) total.sink_lag += sink.lag.records;
  co_return total;
}

void MetricHistory::add(WallMillis at, const Reading& before, const Reading& now) {
  TimeHistogram waits = now.commit_waits;
  for (std::size_t row = 0; row < waits.rows.size(); ++row) {
    waits.rows[row] -= before.commit_waits.rows[row];
  }
  // The wall clock may have been set back.
  while (!samples_.empty() && samples_.back().at >= at) samples_.pop_back();
  samples_.push_back({at, now.connections, now.sink_lag, now.received - before.received,
                      now.sent - before.sent, now.dropped - before.dropped,
                      waits.count() == 0 ? 0 : waits.bound_us(0.99)});
  if (samples_.size() > samples_max) samples_.pop_front();
}

awaitable<void> MetricHistory::run() {
  const auto executor = co_await boost::asio::this_coro::executor;
  boost::asio::steady_timer timer{executor};
  Reading before;
  while (!is_stopped_) {
    // Half an interval ahead, so that a timer that fires early cannot repeat a sample.
    const WallMillis now = control_.wall();
    const WallMillis at =
        ((now + sample_interval_ms / 2) / sample_interval_ms + 1) * sample_interval_ms;
    timer.expires_after(Millis{static_cast<Millis::rep>(at - now)});
    auto woken = co_await timer.async_wait(no_throw);
    static_cast<void>(woken);
    if (is_stopped_) break;
    const Reading current = co_await read();
    if (!is_stopped_) add(at, before, current);
    before = current;
  }
}

Json MetricHistory::json(WallMillis since) const {
  Json samples = Json::array();
  for (const Sample& each : samples_) {
    if (each.at <= since) continue;
    samples.push_back({{"at", each.at},
                       {"connections", each.connections},
                       {"received", each.received},
                       {"sent", each.sent},
                       {"dropped", each.dropped},
                       {"sink_lag", each.sink_lag},
                       {"commit_p99_us", each.commit_p99_us}});
  }
  return history_json(std::move(samples), samples_.empty() ? 0 : samples_.back().at);
}

Json merge_history(const std::vector<Json>& parts, const Query& /*query*/) {
  // A sample that some node has yet to take would look like a dip.
  WallMillis until = 0;
  for (const Json& part : parts) {
    const auto last = part.at("until").get<WallMillis>();
    if (last != 0) until = until == 0 ? last : std::min(until, last);
  }
  std::map<WallMillis, Json> sums;
  for (const Json& part : parts) {
    for (const Json& sample : part.at("samples")) {
      const auto at = sample.at("at").get<WallMillis>();
      if (at > until) break;
      const auto [sum, is_first] = sums.emplace(at, sample);
      if (is_first) continue;
      for (const auto& field : sum->second.items()) {
        const auto own = field.value().get<std::uint64_t>();
        const auto other = sample.value(field.key(), std::uint64_t{0});
        const bool is_count = field.key() != "at" && field.key() != "commit_p99_us";
        field.value() = is_count ? own + other : std::max(own, other);
      }
    }
  }
  Json samples = Json::array();
  for (auto& [at, sum] : sums) samples.push_back(std::move(sum));
  return history_json(std::move(samples), until);
}

}  // namespace naru::broker
