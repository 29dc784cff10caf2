// test/fuzz/sink_position_fuzz.cpp
//
// Whatever a lane or a target has stored as a sink's position reads back the same once rewritten.
// So do the parts that a dead letter names.

#include <cstddef>
#include <cstdint>

#include "broker/rules/part_list.hpp"
#include "broker/sink/delivery_mark.hpp"
#include "broker/sink/sink_marks.hpp"
#include "broker/sink/sink_position.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/check.hpp"

namespace {

// Not inlined, so that the coverage report shows whether an input has reached it.
[[gnu::noinline]] void check_rewound_marks(const naru::broker::SinkMarks& marks) {
  NARU_CHECK(naru::broker::text_of(marks).starts_with(';'));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru::broker;
  naru::BytesView text{reinterpret_cast<const char*>(data), size};
  if (const auto marks = parse_marks(text)) {
    NARU_CHECK(parse_marks(text_of(*marks)) == marks);
    if (!marks->empty() && marks->begin()->second.rewind != 0) check_rewound_marks(*marks);
  }
  if (const auto mark = DeliveryMark::parse(text))
    NARU_CHECK(DeliveryMark::parse(mark->text()) == mark);

  const PartList parts = parse_part_list(StreamNote::refused, text);
  naru::Bytes copy = "sink main: samples";
  append_part_list(copy, parts);
  NARU_CHECK(parse_part_list(StreamNote::redriven, copy) == parts);
  NARU_CHECK(split_of(StreamNote::redriven, copy) == "samples");

  naru::Bytes cursor{take_until(text, '\n')};
  const naru::Bytes rewind{text};
  SinkLane lane, again;
  read_sink_position(&cursor, &rewind, lane);
  cursor = sink_cursor_text({0, lane.next, lane.rewind}, lane.writer);
  read_sink_position(&cursor, &rewind, again);
  NARU_CHECK(again.next == lane.next && again.writer.producer == lane.writer.producer);
  return 0;
}
