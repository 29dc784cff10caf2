// test/broker/app/cluster/node_calls_test.cpp
//
// Goal: every request that is passed on ends once: with its response, with the loss of the node, or
// in time. Method: two ends whose links the test cuts, fills and lets wait.

#include "broker/app/cluster/node_calls.hpp"

#include <catch2/catch.hpp>
#include <vector>

#include "storage/base/tagged.hpp"

namespace naru::broker::node_calls_test {
namespace {

using cluster::NodeId;

NodeId node(std::uint8_t number) {
  NodeId id;
  id.bytes[0] = number;
  return id;
}

struct Bench {
  NodeCalls calls{100, [this](const NodeId&, BytesView call) {
                    if (has_room) sent.emplace_back(call);
                    return has_room;
                  }};
  bool has_room = true;
  std::vector<Bytes> sent;
  std::vector<std::uint32_t> told;  // Statuses; 0: none came.

  bool is_coming = false;
  void ask(const NodeId& to, Instant now = {}) {
    calls.ask(
        to, is_coming, {0, "GET", "/v1/clients/a", {}},
        [this](const std::optional<passed::Response>& response) {
          told.push_back(response ? response->status : 0);
        },
        now);
  }
  std::uint64_t number(std::size_t at) const {
    PassedCall call;
    REQUIRE(decode_variant(sent.at(at), call));
    return std::get<passed::Request>(call).number;
  }
};

}  // namespace

TEST_CASE("A call ends with its response, whatever order they come in", "[cluster][http]") {
  Bench bench;
  bench.calls.opened(node(1), {});
  bench.ask(node(1));
  bench.ask(node(1));
  REQUIRE(bench.sent.size() == 2);
  bench.calls.answered(node(1), {bench.number(1), 404, {}, {}, {}});
  bench.calls.answered(node(1), {bench.number(0), 200, {}, {}, {}});
  CHECK(bench.told == std::vector<std::uint32_t>{404, 200});
  bench.calls.answered(node(1), {bench.number(0), 200, {}, {}, {}});
  bench.calls.lost(node(1));
  CHECK(bench.told.size() == 2);
}

TEST_CASE("A response from another node than was asked is none", "[cluster][http]") {
  Bench bench;
  bench.calls.opened(node(1), {});
  bench.calls.opened(node(2), {});
  bench.ask(node(1));
  bench.calls.answered(node(2), {bench.number(0), 200, {}, {}, {}});
  CHECK(bench.told.empty());
}

TEST_CASE("Calls to a node end at once when it is lost", "[cluster][http]") {
  Bench bench;
  bench.ask(node(1));
  CHECK(bench.told == std::vector<std::uint32_t>{0});
  bench.calls.opened(node(1), {});
  bench.calls.opened(node(2), {});
  bench.ask(node(1));
  bench.ask(node(2));
  SECTION("one") {
    bench.calls.lost(node(1));
    CHECK(bench.told.size() == 2);
  }
  SECTION("all") {
    bench.calls.lose_all();
    CHECK(bench.told.size() == 3);
  }
}

TEST_CASE("A call that is not answered ends in time", "[cluster][http]") {
  Bench bench;
  bench.calls.opened(node(1), {});
  bench.ask(node(1));
  bench.ask(node(1), Instant{} + Seconds{1});
  bench.calls.on_time(Instant{} + NodeCalls::call_time - Millis{1});
  CHECK(bench.told.empty());
  bench.calls.on_time(Instant{} + NodeCalls::call_time);
  CHECK(bench.told == std::vector<std::uint32_t>{0});
}

TEST_CASE("What is for a node whose link is about to open waits for it, and not for ever",
          "[cluster][http]") {
  Bench bench;
  bench.is_coming = true;
  bench.ask(node(1));
  bench.ask(node(2), Instant{} + Seconds{1});
  bench.calls.opened(node(2), Instant{} + Seconds{2});
  REQUIRE(bench.sent.size() == 1);
  bench.calls.answered(node(2), {bench.number(0), 200, {}, {}, {}});
  CHECK(bench.told == std::vector<std::uint32_t>{200});
  bench.calls.on_time(Instant{} + NodeCalls::link_time);
  CHECK(bench.told == std::vector<std::uint32_t>{200, 0});
  bench.calls.opened(node(1), Instant{} + NodeCalls::link_time);
  CHECK(bench.sent.size() == 1);
  bench.ask(node(3));
  bench.calls.lose_all();
  CHECK(bench.told.size() == 3);
}

TEST_CASE("What finds no room on the link follows in its order", "[cluster][http]") {
  Bench bench;
  bench.calls.opened(node(1), {});
  bench.has_room = false;
  bench.ask(node(1));
  bench.calls.answer(node(1), {5, 200, {}, {}, {}});
  CHECK(bench.sent.empty());
  bench.has_room = true;
  bench.calls.on_time({});
  REQUIRE(bench.sent.size() == 2);
  CHECK(bench.number(0) == 101);
}

}  // namespace naru::broker::node_calls_test
