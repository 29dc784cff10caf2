// test/fuzz/rule_fuzz.cpp
//
// Goal: no text of a rule and no payload make parser, evaluator or expansion read out of bounds,
// and what a rule makes is JSON again. Method: the input is a line for each part of a rule, then
// the payload.

#include <cstddef>
#include <cstdint>

#include "broker/rules/expansion.hpp"
#include "broker/rules/rule.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {
namespace {

Bytes take_line(BytesView& input) {
  const BytesView line = input.substr(0, input.find('\n'));
  input.remove_prefix(std::min(line.size() + 1, input.size()));
  return Bytes{line};
}

void run(BytesView input) {
  RuleText text;
  text.payload = static_cast<PayloadKind>(input.empty() ? 0 : input.front() & 3);
  text.where = take_line(input).substr(0, 1000);
  if (!text.where.empty()) text.where.erase(0, 1);
  text.select = {take_line(input)};
  if (text.select.front().empty()) text.select.clear();
  text.split = take_line(input);
  text.key = take_line(input);
  static_cast<void>(LookupTable::parse(input));
  const auto rule = make_rule(text);
  if (!rule) return;
  storage::MessageView message;
  message.topic = "a/b/c";
  message.sender = "car";
  message.payload = input;
  const Rule::Outcome outcome = rule->judge(message, nullptr);
  if (outcome.payload) NARU_CHECK(is_json(*outcome.payload));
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
