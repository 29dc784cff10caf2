// test/broker/api/streams/stream_reading_test.cpp
//
// Goal: pages of several nodes make one that has every record once and each lane in order, whatever
// the limit. Method: two nodes with a lane each, read to the end in pages of any size.

#include "broker/api/streams/stream_reading.hpp"

#include <map>

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace naru::broker::stream_reading_test {
namespace {

struct Record {
  WallMillis received_at = 0;
  std::size_t lane = 0;
  std::uint64_t offset = 0;
};

Json json_of(const Record& record) {
  return {{"lane", record.lane}, {"offset", record.offset}, {"received_at", record.received_at}};
}

// What a node answers that has this lane alone.
struct Node {
  std::size_t lane = 0;
  std::vector<WallMillis> times;
  std::size_t parts = 1;  // Of each record.

  Page page(const StreamCursor& from, std::size_t limit) const {
    Page page;
    page.next = from;
    std::uint64_t& next = page.next.next[lane];
    for (; next <= times.size() && page.records.size() < limit; ++next) {
      page.records.insert(page.records.end(), parts, dump(json_of({times[next - 1], lane, next})));
    }
    page.more = next <= times.size();
    return page;
  }
  LaneReplies::Part answer(const StreamCursor& from, std::size_t limit) const {
    const Page found = page(from, limit);
    Json body{{"records", Json::array()}, {"cursor", encode_cursor("s", found.next)}};
    for (const Bytes& record : found.records) body["records"].push_back(Json::parse(record));
    body["more"] = found.more;
    return {0, LaneSet{}.set(lane), dump(body)};
  }
};

}  // namespace

TEST_CASE("Pages of two nodes are one page", "[http][cluster]") {
  const Node own{3, {10, 30, 20, 60}}, other{7, {5, 25, 26, 27, 70}};
  const auto limit = GENERATE(std::size_t{1}, 2, 3, 8, 9, 10);
  PageRequest request{"s", {}, {}, 0, limit};
  std::vector<std::pair<std::size_t, std::uint64_t>> seen;
  for (bool more = true; more;) {
    const Page page =
        put_together(request, {own.answer(request.from, limit), other.answer(request.from, limit)});
    REQUIRE(page.records.size() <= limit);
    for (const Bytes& text : page.records) {
      const Json record = Json::parse(text);
      seen.emplace_back(record.at("lane"), record.at("offset"));
    }
    request.from = page.next;
    more = page.more;
  }
  const std::vector<std::pair<std::size_t, std::uint64_t>> all{
      {7, 1}, {3, 1}, {7, 2}, {7, 3}, {7, 4}, {3, 2}, {3, 3}, {3, 4}, {7, 5}};
  if (limit >= 9) CHECK(seen == all);
  std::ranges::sort(seen);
  CHECK(std::ranges::adjacent_find(seen) == seen.end());
  CHECK(seen.size() == all.size());
}

TEST_CASE("A page omits the records of a lane that has changed its leader", "[http][cluster]") {
  const Node own{3, {10, 20}}, next_leader{3, {10, 20}};
  const PageRequest request{"s", {}, {}, 0, 10};
  const Page page = put_together(
      request, {own.answer(request.from, 10), {2, {}, next_leader.answer(request.from, 10).body}});
  CHECK(page.records.size() == 2);
}

TEST_CASE("A page counts the records that another node has found lost", "[http][cluster]") {
  const PageRequest request{"s", {}, {}, 0, 10};
  LaneReplies::Part part = Node{3, {10, 20}}.answer(request.from, 10);
  part.body.insert(1, R"("lost":4,)");
  CHECK(put_together(request, {part}).lost == 4);
}

TEST_CASE("A node that is behind does not move a cursor back", "[http][cluster]") {
  PageRequest request{"s", {}, {}, 0, 10};
  request.from.next[3] = 7;
  const Page page = put_together(request, {Node{3, {10, 20}}.answer(StreamCursor{}, 10)});
  CHECK(page.records.empty());
  CHECK(page.next == request.from);
  CHECK(page.more);
}

TEST_CASE("Parts of one envelope stay in one page, whichever node has them", "[http][cluster]") {
  const Node own{3, {10, 20, 30}, 3}, other{7, {10, 20, 20, 40}, 2};
  const auto limit = GENERATE(std::size_t{1}, 2, 3, 4, 5, 16, 17);
  PageRequest request{"s", {}, {}, 0, limit};
  std::map<std::pair<std::size_t, std::uint64_t>, std::size_t> seen;
  for (bool more = true; more;) {
    const Page page =
        put_together(request, {own.answer(request.from, limit), other.answer(request.from, limit)});
    std::map<std::pair<std::size_t, std::uint64_t>, std::size_t> here;
    for (const Bytes& text : page.records) {
      const Json record = Json::parse(text);
      ++here[{record.at("lane").get<std::size_t>(), record.at("offset").get<std::uint64_t>()}];
    }
    for (const auto& [place, parts] : here) {
      CHECK(parts == (place.first == own.lane ? own.parts : other.parts));
      CHECK(seen.emplace(place, parts).second);
    }
    request.from = page.next;
    more = page.more;
  }
  CHECK(seen.size() == own.times.size() + other.times.size());
}

TEST_CASE("A reader stays where it is in lanes of which nothing is known", "[http][cluster]") {
  StreamCursor cursor;
  cursor.next[3] = 40;
  StreamSpans spans{};
  spans[3] = not_known;
  CHECK(clamp(cursor, spans) == cursor);
  CHECK(records_behind(cursor, spans) == 0);
  spans[3] = {1, 10, 1};  // Another store has the lane now.
  CHECK(clamp(cursor, spans).next[3] == 1);
}

}  // namespace naru::broker::stream_reading_test
