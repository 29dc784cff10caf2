// test/broker/sink/sink_marks_test.cpp
//
// Goal: what a target kept of a sink's offsets is read back as it was, and anything else is
// refused. Method: golden text, every prefix, the largest there can be.

#include "broker/sink/sink_marks.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::sink_marks_test {

TEST_CASE("Marks of a sink read back as they were written", "[sink]") {
  const SinkMarks marks{{0, {1}}, {3, {8000}}, {255, {1ull << 43}}};
  CHECK(text_of(marks) == "0:1,3:1f40,ff:80000000000");
  CHECK(parse_marks(text_of(marks)) == marks);
  CHECK(parse_marks("") == SinkMarks{});
  const SinkMarks rewound{{1, {36, 35}}, {3, {7, 0}}};
  CHECK(text_of(rewound) == ";;10:z;;7:0");
  CHECK(parse_marks(text_of(rewound)) == rewound);
}

TEST_CASE("What is no text of marks is refused", "[sink]") {
  const Bytes text = GENERATE(values<Bytes>(
      {"0", "0:", "0:1,", ":1", "0:1,0:2", "100:1", "0:1;1:2", "x", "0:1 ", "0:11111111111111111",
       ",0:1", "0:1:2", ";1", ";1:", ";1:2,3", ";1:zzzzz", Bytes(257, ';') + "1:1"}));
  CAPTURE(text);
  CHECK_FALSE(parse_marks(text));
}

TEST_CASE("Marks of all lanes fit into what Kafka keeps", "[sink]") {
  const RewindId rewind = GENERATE(RewindId{0}, RewindId{rewind_id_max});
  SinkMarks marks;
  for (unsigned lane = 0; lane < cluster::lane_count; ++lane) {
    marks[static_cast<LaneId>(lane)] = {(1ull << 44) - 1, rewind};
  }
  CHECK(text_of(marks).size() < 4096);
  CHECK(parse_marks(text_of(marks)) == marks);
}

}  // namespace naru::broker::sink_marks_test
