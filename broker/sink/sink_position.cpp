// broker/sink/sink_position.cpp
#include "broker/sink/sink_position.hpp"

#include <charconv>

#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

// Leaves the numbers that the text lacks unchanged.
template <class... Numbers>
void read_position_numbers(const Bytes* text, Numbers&... numbers) {
  if (text == nullptr) return;
  BytesView rest = *text;
  const auto read = [&rest](auto& number) {
    const BytesView word = take_until(rest, ' ');
    std::from_chars(word.begin(), word.end(), number);
  };
  (read(numbers), ...);
}

}  // namespace

Bytes sink_cursor_name(BytesView sink) { return Bytes(1, sink_consumer_mark).append(sink); }

Bytes sink_rewind_name(BytesView sink) {
  return sink_cursor_name(sink) + sink_consumer_mark + "rewind";
}

Bytes sink_cursor_text(SinkPlace next, SinkWriter writer) {
  Bytes text = std::to_string(next.offset);
  if (writer.node != 0 || writer.producer != 0 || next.rewind != 0)
    text += ' ' + std::to_string(writer.node) + ' ' + std::to_string(writer.producer);
  if (next.rewind != 0) text += ' ' + std::to_string(next.rewind);
  return text;
}

Bytes sink_rewind_text(SinkPlace next) {
  return std::to_string(next.rewind) + ' ' + std::to_string(next.offset);
}

void read_sink_position(const Bytes* cursor, const Bytes* rewind, SinkLane& lane) {
  RewindId cursor_rewind = 0;
  std::uint64_t rewound_to = 0;
  read_position_numbers(cursor, lane.next, lane.writer.node, lane.writer.producer, cursor_rewind);
  read_position_numbers(rewind, lane.rewind, rewound_to);
  if (cursor_rewind != lane.rewind) lane.next = rewound_to;
}

}  // namespace naru::broker
