// What a rule costs beside the durable write of its record: asking it, for 200 bytes of JSON, and
// expanding an envelope for its readers.
//
// Figures depend on the machine; compare runs of one machine, and ratios.

#include <benchmark/benchmark.h>

#include "broker/rules/expansion.hpp"
#include "broker/rules/rule.hpp"

namespace naru::broker {
namespace {

constexpr BytesView report =
    R"({"type":"log","device_no":"A7F3009921","messaged_at":"2026-11-22T09:00:00+09:00",)"
    R"("speed":42,"fuel":61.5,"odometer":48211.7,"position":{"lat":37.56650,"lon":126.97800},)"
    R"("door":"closed","battery":12.71})";
static_assert(report.size() > 190 && report.size() < 210);

RuleText copying() {
  RuleText text;
  text.name = "report";
  text.from = {"report/+"};
  text.stream = "reports";
  text.key = "${client_id}";
  return text;
}

void ask(benchmark::State& state, const RuleText& text, BytesView payload = report) {
  const auto rule = make_rule(text);
  if (!rule) return state.SkipWithError(rule.error().text.c_str());
  storage::MessageView message;
  message.topic = "report/7";
  message.sender = "car-0001";
  message.payload = payload;
  if (is_dead(rule->judge(message, nullptr).note)) return state.SkipWithError("a dead letter");
  for (auto _ : state) benchmark::DoNotOptimize(rule->judge(message, nullptr));
}

void rule_copies(benchmark::State& state) { ask(state, copying()); }
BENCHMARK(rule_copies);

void rule_keys_by_field(benchmark::State& state) {
  RuleText text = copying();
  text.key = "${device_no}";
  ask(state, text);
}
BENCHMARK(rule_keys_by_field);

void rule_where_on_one_field(benchmark::State& state) {
  RuleText text = copying();
  text.where = "speed > 30";
  ask(state, text);
}
BENCHMARK(rule_where_on_one_field);

void rule_selects_all_and_time(benchmark::State& state) {
  RuleText text = copying();
  text.select = {"*, received_at() as received_at"};
  text.key = "${device_no}";
  ask(state, text);
}
BENCHMARK(rule_selects_all_and_time);

// 60 samples of a minute, 5 KB.
Bytes envelope() {
  Bytes text = R"({"object":"vehicle","type":"kinematic","device_no":"A7","measurements":[)";
  for (int i = 0; i < 60; ++i) {
    if (i != 0) text.push_back(',');
    text += R"({"timestamp_iso":"2026-11-22T09:00:)" + std::to_string(10 + i % 50) +
            R"(Z","speed":42,"lat":37.5665,"lon":126.978})";
  }
  return text + "]}";
}

void rule_splits_a_minute(benchmark::State& state) {
  RuleText text = copying();
  text.key = "${device_no}";
  text.split = "measurements";
  ask(state, text, envelope());
}
BENCHMARK(rule_splits_a_minute);

void expand_a_minute(benchmark::State& state) {
  const Bytes payload = envelope();
  storage::MessageView message;
  message.topic = "report/7";
  message.payload = payload;
  const storage::StreamRow row{"A7", 1, static_cast<std::uint8_t>(StreamNote::envelope),
                               "report: measurements",
                               storage::Message::encoded_of(storage::Message::make(message))};
  if (expand(row).size() != 60) return state.SkipWithError("it has not 60 parts");
  for (auto _ : state) benchmark::DoNotOptimize(expand(row));
}
BENCHMARK(expand_a_minute);

}  // namespace
}  // namespace naru::broker

BENCHMARK_MAIN();
