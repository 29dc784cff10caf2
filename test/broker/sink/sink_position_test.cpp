// test/broker/sink/sink_position_test.cpp
//
// No position from before a rewind counts after it, whether a lane or a target has stored it.
#include "broker/sink/sink_position.hpp"

#include <catch2/catch.hpp>

#include "broker/sink/delivery_mark.hpp"
#include "test/broker/sink/sink_stage.hpp"

namespace naru::broker::sink_position_test {

TEST_CASE("A commit that was in flight does not undo a rewind", "[sink]") {
  const Bytes rewind = sink_rewind_text({0, 3, 7});
  const Bytes stale = sink_cursor_text({0, 90}, {1, 2}), fresh = sink_cursor_text({0, 5, 7});
  CHECK(stale == "90 1 2");
  SinkLane lane;
  read_sink_position(&stale, &rewind, lane);
  CHECK((lane.next == 3 && lane.rewind == 7 && lane.writer.producer == 2));
  read_sink_position(&fresh, &rewind, lane);
  CHECK(lane.next == 5);
}

TEST_CASE("A delivery mark covers only the items of its rewind", "[sink]") {
  DeliveryMark mark{90, 1000, {80}};
  const BatchItem item{.place = {0, 3, 7}, .received_at = 500};
  CHECK_FALSE(mark.covers(item));
  mark.add(item);
  CHECK(mark.covers(item));
  CHECK(mark.text() == "4 500 r7");
  CHECK(DeliveryMark::parse(mark.text()) == mark);
}

TEST_CASE("A rewound sink skips only what its target got since the rewind", "[sink]") {
  SinkStage stage{{.is_atomic = true}};
  stage.append(0, 6);
  stage.run(Seconds{1});
  stage.received.clear();
  stage.held = {{0, 7, 0}, {0, 5, 9}};
  stage.lanes[0].rewind = 9;
  stage.committed[0] = 2;
  stage.core->on_news();
  if (GENERATE(false, true)) stage.start();
  stage.run(Seconds{1});
  CHECK(stage.received == std::vector<SinkPlace>{{0, 5}, {0, 6}});
}

}  // namespace naru::broker::sink_position_test
