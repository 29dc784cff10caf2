// test/fuzz/history_fuzz.cpp
//
// Goal: whatever a stream holds, a history and a track are valid JSON.
// Method: each line of the input is a record, with or without a batch for the state rule.

#include <cstddef>
#include <cstdint>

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

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru;
  using namespace naru::broker;
  static const SampleReader reader{batch_rules(), "car", SampleReader::Mode::history};
  SignalHistory history{{}, 4};
  TrackBuilder builder;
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
    }
  }
  NARU_CHECK(is_json(history.finish(false, false)));
  NARU_CHECK(is_json(find_track_format("geojson")->write("car", builder.finish(3), {})));
  return 0;
}
