// test/fuzz/sink_position_fuzz.cpp
//
// Whatever a lane or a target has stored as a sink's position reads back the same once rewritten.

#include <cstddef>
#include <cstdint>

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

  naru::Bytes cursor{take_until(text, '\n')};
  const naru::Bytes rewind{text};
  SinkLane lane, again;
  read_sink_position(&cursor, &rewind, lane);
  cursor = sink_cursor_text({0, lane.next, lane.rewind}, lane.writer);
  read_sink_position(&cursor, &rewind, again);
  NARU_CHECK(again.next == lane.next && again.writer.producer == lane.writer.producer);
  return 0;
}
