// test/broker/records/record_mirror_test.cpp
#include "broker/records/record_mirror.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "broker/calls/control.hpp"

namespace naru::broker::record_mirror_test {
namespace {

// A node whose peer leads the record set, and responds with prepared pages.
class Follower final : public Control {
 public:
  std::uint16_t leader_of(cluster::LaneId) const override { return 2; }
  awaitable<std::optional<HttpResponse>> pass_on(std::uint16_t, HttpRequest request) override {
    fetched_since.push_back(std::stoi(request.target.substr(request.target.find('=') + 1)));
    HttpResponse response = reply(Json::parse(pages.at(fetched_since.back())));
    co_return response;
  }
  std::uint16_t shards() const override { return 1; }
  std::uint16_t shard_of(BytesView) const override { return 0; }
  awaitable<void> run(std::uint16_t, std::function<void(ShardCore&)>) override { return {}; }
  awaitable<bool> commit(std::uint16_t, std::function<bool(ShardCore&, std::uint64_t)>) override {
    return {};
  }
  awaitable<void> read(std::function<void(const storage::KvStore&)>) override { return {}; }
  NodeFacts facts() const override { return {}; }
  awaitable<StoreFacts> store_facts() override { return {}; }
  awaitable<Result<BackupTold>> backup(std::string) override { return {}; }
  awaitable<ReloadOutcome> reload() override { return {}; }
  WallMillis wall() const override { return 0; }
  StoreMillis store_now() const override { return 0; }

  std::map<int, Bytes> pages;  // By `since`.
  std::vector<int> fetched_since;
};

void refresh_now(RecordMirror& mirror) {
  boost::asio::io_context io;
  boost::asio::co_spawn(io, mirror.refresh(), boost::asio::detached);
  io.run();
}

TEST_CASE("the record mirror fetches everything only after a deletion that is not reported") {
  Follower node;
  RecordMirror::Records changes;
  RecordMirror mirror{node, "$bulk", [&](const RecordMirror::Records& each) { changes = each; }};
  node.pages[0] = R"({"newest":2,"count":2,"records":[
      {"name":"$bulk/a","version":1,"value":"1"},{"name":"$bulk/b","version":2,"value":"2"}]})";
  refresh_now(mirror);
  REQUIRE(changes.size() == 2);

  node.pages[2] = R"({"newest":3,"count":1,"records":[],"deleted":["$bulk/a"]})";
  refresh_now(mirror);
  CHECK(node.fetched_since == std::vector{0, 2});
  CHECK(changes.at("$bulk/a").empty());

  node.pages[0] = node.pages[3] = R"({"newest":4,"count":0,"records":[]})";
  refresh_now(mirror);
  CHECK(node.fetched_since == std::vector{0, 2, 3, 0});
  CHECK(changes.at("$bulk/b").empty());
}

}  // namespace
}  // namespace naru::broker::record_mirror_test
