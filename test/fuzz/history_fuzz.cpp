// test/fuzz/history_fuzz.cpp
//
// Goal: whatever a stream holds, a history, a track and a distance are valid JSON.
// Method: each line of the input is a record, with or without a batch for the state rule.

#include <cstddef>
#include <cstdint>

#include "broker/fleet/distance/distance_job.hpp"
#include "broker/fleet/distance/distance_json.hpp"
#include "broker/fleet/history/signal_history.hpp"
#include "broker/fleet/history/track_formats.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/check.hpp"

namespace {

naru::broker::RuleSnapshot batch_rules() {
  using namespace naru::broker;
  RuleText text;
  text.name = text.stream = text.key = "car";
  text.from = {"#"};
  RuleSet rules{make_rule(text).value()};
  text.stream = state_stream;
  text.split = "samples";
  text.time = "t";
  text.position = "y, x";
  rules.push_back(make_rule(text).value());
  RuleSnapshot snapshot;
  snapshot.rules = std::make_shared<const RuleSet>(std::move(rules));
  return snapshot;
}

naru::broker::DistanceQuery distance_query() {
  using namespace naru::broker;
  DistanceQuery query;
  query.device = "car";
  query.range = {4'500, 1'800'000'000'010};
  query.now = 1'900'000'000'000;
  const std::array trips{TripDefinition{.name = "t", .begin = "speed > 5", .odometer = "m"}};
  query.set = AlertSet::compile({}, trips).value();
  return query;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru;
  using namespace naru::broker;
  static const SampleReader reader{batch_rules(), "car", SampleReader::Mode::history};
  SignalHistory history{{}, 4};
  TrackBuilder builder;
  static const DistanceQuery query = distance_query();
  DistanceJob job{query};
  storage::MessageView message;
  message.topic = "t";
  message.stamp.received_at = 1'800'000'000'000;
  for (BytesView lines{reinterpret_cast<const char*>(data), size}; !lines.empty();) {
    message.payload = take_until(lines, '\n');
    ++message.stamp.received_at;
    for (const TimedSample& sample : reader.read(
             {"car", 1, 0, {}, storage::Message::encoded_of(storage::Message::make(message))})) {
      NARU_CHECK(sample.at <= message.stamp.received_at);
      history.add(sample);
      builder.add(sample);
      job.add({sample});
    }
  }
  NARU_CHECK(is_json(history.finish(false, false)));
  NARU_CHECK(is_json(find_track_format("geojson")->write("car", builder.finish(3), {})));
  if (job.run(SIZE_MAX)) NARU_CHECK(is_json(distance_json(query, true, job.finish())));
  return 0;
}
