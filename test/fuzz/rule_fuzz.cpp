// test/fuzz/rule_fuzz.cpp
//
// Goal: no text of a rule and no payload make parser, evaluator or expansion read out of bounds,
// and what a rule makes is JSON again. Method: the input is a line for each part of a rule, then
// the payload. The first byte chooses encoding and target. Tabs add options to the `split` line.

#include <cstddef>
#include <cstdint>

#include "broker/rules/expansion.hpp"
#include "broker/rules/report_head.hpp"
#include "broker/rules/rule.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {
namespace {

Bytes take_line(BytesView& input) {
  const BytesView line = input.substr(0, input.find('\n'));
  input.remove_prefix(std::min(line.size() + 1, input.size()));
  return Bytes{line};
}

void set_sample_options(BytesView line, RuleText& text) {
  text.split = take_until(line, '\t');
  text.each.where = take_until(line, '\t');
  if (const BytesView columns = take_until(line, '\t'); !columns.empty())
    text.each.select.emplace_back(columns);
  text.time = take_until(line, '\t');
  text.position = take_until(line, '\t');
  text.each.key = take_until(line, '\t');
  text.transient = line;
}

void run(BytesView input) {
  RuleText text;
  constexpr unsigned compressed = 4, to_state = 8;
  const unsigned mode = input.empty() ? 0 : static_cast<std::uint8_t>(input.front());
  text.payload = static_cast<PayloadKind>(mode & 3);
  if ((mode & compressed) != 0) text.input.compression = PayloadCompression::automatic;
  if ((mode & to_state) != 0) text.stream = state_stream;
  text.input.zone = [](std::int64_t local, std::int64_t) { return local - 3'600'000; };
  text.where = take_line(input).substr(0, 1000);
  if (!text.where.empty()) text.where.erase(0, 1);
  text.select = {take_line(input)};
  if (text.select.front().empty()) text.select.clear();
  set_sample_options(take_line(input), text);
  text.key = take_line(input);
  static_cast<void>(LookupTable::parse(input));
  const auto rule = make_rule(text);
  if (!rule) return;
  storage::MessageView message;
  message.topic = "a/b/c";
  message.sender = "car";
  message.payload = input;
  const Rule::Outcome outcome = rule->judge(message, nullptr);
  rule->device_of(message, nullptr);
  if (!outcome.is_taken) return;
  const bool makes_json =
      !text.select.empty() || !text.split.empty() || (mode & (compressed | to_state)) == 0;
  if (outcome.payload && makes_json) NARU_CHECK(is_json(*outcome.payload));
  if (outcome.payload && text.stream == state_stream && !text.split.empty())
    NARU_CHECK(!decode_batch(*outcome.payload).empty());
  if (outcome.note != StreamNote::envelope) return;
  if (outcome.payload) message.payload = *outcome.payload;
  const storage::StreamRow row{"k", 1, static_cast<std::uint8_t>(outcome.note), outcome.note_text,
                               storage::Message::encoded_of(storage::Message::make(message))};
  for (const storage::StreamRow& part : expand(row)) {
    NARU_CHECK(part.note == 0);
    NARU_CHECK(is_json(storage::Message::decode(*part.message)->view().payload));
  }
}

}  // namespace
}  // namespace naru::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  naru::broker::run({reinterpret_cast<const char*>(data), size});
  return 0;
}
