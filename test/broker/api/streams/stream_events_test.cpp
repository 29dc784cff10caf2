// test/broker/api/streams/stream_events_test.cpp
//
// Goal: the id of an event stands right behind its record, wherever the connection breaks. Method:
// a page of two lanes with an envelope in it, and the ids as cursors.

#include "broker/api/streams/stream_events.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::stream_events_test {
namespace {

std::vector<Bytes> lines_with(const Bytes& events, BytesView start) {
  std::vector<Bytes> found;
  for (std::size_t at = 0; at < events.size();) {
    const std::size_t end = events.find('\n', at);
    const BytesView line = BytesView{events}.substr(at, end - at);
    if (line.starts_with(start)) found.emplace_back(line.substr(start.size()));
    at = end + 1;
  }
  return found;
}

}  // namespace

TEST_CASE("Each event has the cursor behind its record", "[http][stream]") {
  StreamCursor begin;
  begin.next[7] = 5;
  Page page;
  page.records = {R"({"lane":3,"offset":1})", R"({"lane":7,"offset":5,"part":1,"parts":2})",
                  R"({"lane":7,"offset":5,"part":2,"parts":2})", R"({"lane":3,"offset":2})"};
  page.next.next[3] = 9;  // What lies between was not to be told.
  page.next.next[7] = 6;
  const Bytes events = events_of("s", begin, page);
  CHECK(lines_with(events, "data: ") == page.records);
  const std::vector<Bytes> ids = lines_with(events, "id: ");
  REQUIRE(ids.size() == 3);
  StreamCursor at = begin;
  at.next[3] = 2;
  CHECK(decode_cursor("s", ids[0]).value() == at);
  at.next[7] = 6;
  CHECK(decode_cursor("s", ids[1]).value() == at);
  CHECK(decode_cursor("s", ids[2]).value() == page.next);
  CHECK(events_of("s", begin, Page{}).starts_with(":"));
  page.lost = 12;
  CHECK(events_of("s", begin, page).starts_with("event: lost\ndata: 12\n\nid: "));
}

}  // namespace naru::broker::stream_events_test
