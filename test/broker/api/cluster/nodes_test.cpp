// test/broker/api/cluster/nodes_test.cpp
//
// Goal: the members of a cluster are told as the contract says, and counted; and what another one
// keeps is asked of it. Method: a node without shards that knows some members.

#include <numeric>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "broker/api/api.hpp"
#include "broker/calls/control.hpp"
#include "broker/net/http/target.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker::nodes_test {
namespace {

class Node final : public Control {
 public:
  explicit Node(std::vector<MemberFacts> members) : members_(std::move(members)) {}

  std::vector<MemberFacts> members() const override { return members_; }
  std::uint16_t shards() const override { return 0; }
  std::uint16_t shard_of(BytesView) const override { return 0; }
  awaitable<void> run(std::uint16_t, std::function<void(ShardCore&)>) override { co_return; }
  awaitable<bool> commit(std::uint16_t, std::function<bool(ShardCore&, std::uint64_t)>) override {
    co_return false;
  }
  awaitable<void> read(std::function<void(const storage::KvStore&)>) override { co_return; }
  NodeFacts facts() const override { return {}; }
  awaitable<StoreFacts> store_facts() override { co_return StoreFacts{}; }
  awaitable<Result<BackupTold>> backup(std::string) override { co_return BackupTold{}; }
  awaitable<ReloadOutcome> reload() override { co_return ReloadOutcome{}; }
  std::uint16_t leader_of(cluster::LaneId lane) const override {
    return lane == cluster::lane_of("far") ? 3 : 0;
  }
  awaitable<std::optional<HttpResponse>> pass_on(std::uint16_t home, HttpRequest request) override {
    passed.push_back(std::to_string(home) + " " + request.method + " " + request.target);
    co_return answer;
  }
  WallMillis wall() const override { return 0; }
  StoreMillis store_now() const override { return 0; }

  Bytes get(Bytes noun) {
    const HttpResponse response = call("GET", "/v1/" + noun);
    CHECK(response.status == 200);
    return response.body;
  }
  HttpResponse call(Bytes method, Bytes target, bool passed_on = false) {
    auto parsed = parse_target(target);
    REQUIRE(parsed.has_value());
    HttpRequest request;
    request.method = std::move(method);
    request.target = std::move(target);
    request.path = std::move(parsed->path);
    request.query = std::move(parsed->query);
    request.passed_on = passed_on;
    HttpResponse response;
    boost::asio::io_context io{1};
    const ServiceSet services;
    const Handler api = make_api(*this, nullptr, services);
    boost::asio::co_spawn(io, api(std::move(request)),
                          [&response](std::exception_ptr failure, HttpResponse told) {
                            REQUIRE(failure == nullptr);
                            response = std::move(told);
                          });
    io.run();
    return response;
  }

  std::optional<HttpResponse> answer;  // Of the other nodes.
  std::vector<Bytes> passed;

 private:
  std::vector<MemberFacts> members_;
};

std::vector<std::uint16_t> lanes(std::uint16_t first, std::size_t count) {
  std::vector<std::uint16_t> numbers(count);
  std::iota(numbers.begin(), numbers.end(), first);
  return numbers;
}

}  // namespace

TEST_CASE("The members of a cluster are told, and what is wrong with them", "[http][cluster]") {
  Node node{{{1, "a1", "10.0.0.1:7883", "self", false, lanes(0, 86), true, true},
             {2, "b2", "10.0.0.2:7883", "alive", true, lanes(86, 85), false, false},
             {3, "c3", "10.0.0.3:7883", "dead", false, lanes(171, 85), true, true}}};
  CHECK(node.get("nodes") ==
        R"({"nodes":[{"number":1,"node":"a1","address":"10.0.0.1:7883","state":"self",)"
        R"("linked":false,"lanes":86,"serving":true,"disk_ok":true},)"
        R"({"number":2,"node":"b2","address":"10.0.0.2:7883","state":"alive",)"
        R"("linked":true,"lanes":85,"serving":false,"disk_ok":false},)"
        R"({"number":3,"node":"c3","address":"10.0.0.3:7883","state":"dead",)"
        R"("linked":false,"lanes":85,"serving":true,"disk_ok":true}],)"
        R"("problems":["node 3 (10.0.0.3:7883) is dead: the sessions, streams and commands of )"
        R"(its 85 lanes wait for it. Start it; if it is permanently lost: naru nodes --forget 3"],)"
        R"("format_version":6,"max_format_version":6,"format_held_by":[],"behaviour":"0.5",)"
        R"("own_problems":[],"own_warnings":[],)"
        R"("cluster":{"state":"outage","replicated":false,"notice":"this cluster is unreplicated: )"
        R"(each lane has one copy, which is lost with its node's disk. With three members, run )"
        R"(naru cluster upgrade","clock_offset_ms":0}})");
  const Bytes metrics = node.get("metrics");
  CHECK(metrics.find("naru_members{state=\"alive\"} 2\n") != Bytes::npos);
  CHECK(metrics.find("naru_members{state=\"dead\"} 1\n") != Bytes::npos);
}

TEST_CASE("What another node keeps is asked of it, and its answer is given", "[http][cluster]") {
  struct Row {
    Bytes method, target;
    Bytes added{};  // To the target that is forwarded.
  };
  const auto row = GENERATE(values<Row>({
      {"GET", "/v1/clients/far"},
      {"DELETE", "/v1/clients/far/connection?reason=x"},
      {"DELETE", "/v1/clients/far/session"},
      {"GET", "/v1/subscriptions?client=far"},
      {"POST", "/v1/devices/far/commands"},
      {"GET", "/v1/devices/far/commands", "?piece="},
      {"GET", "/v1/devices/far/commands/near?wait=60"},
      {"DELETE", "/v1/devices/far/commands/near"},
      {"GET", "/v1/streams/near/records?consumer=far&from=latest"},
      {"PUT", "/v1/streams/near/consumers/far"},
  }));
  Node node{{{3, "c3", "10.0.0.3:7883", "dead", false, lanes(171, 85), true, true}}};
  SECTION("it answers") {
    node.answer = HttpResponse{418, "tea", {}, "text/plain"};
    const HttpResponse response = node.call(row.method, row.target);
    CHECK(response.status == 418);
    CHECK(response.body == "tea");
    CHECK(response.type == "text/plain");
    CHECK(node.passed == std::vector<Bytes>{"3 " + row.method + " " + row.target + row.added});
  }
  SECTION("it cannot be reached") {
    const HttpResponse response = node.call(row.method, row.target);
    CHECK(response.status == 503);
    CHECK(response.body.find("node 3 (10.0.0.3:7883)") != Bytes::npos);
  }
  SECTION("the request has been passed on already") {
    CHECK(node.call(row.method, row.target, true).status == 421);
    CHECK(node.passed.empty());
  }
}

TEST_CASE("Where the lane of a client is, is known to every node", "[http][cluster]") {
  Node node{{{1, "a1", "10.0.0.1:7883", "self", false, lanes(0, 86), true, true},
             {2, "b2", "10.0.0.2:7883", "alive", true, lanes(86, 170), true, true}}};
  CHECK(node.get("lanes?of=car-0001") ==
        R"({"lanes":[{"lane":)" + std::to_string(cluster::lane_of("car-0001")) + R"(,"node":)" +
            (cluster::lane_of("car-0001") < 86 ? "1" : "2") + "}]}");
  CHECK(Node{{}}.get("lanes").starts_with(R"({"lanes":[{"lane":0,"node":0},{"lane":1,"node":0})"));
}

TEST_CASE("A node without a cluster has no members", "[http][cluster]") {
  Node node{{}};
  CHECK(node.get("nodes") == R"({"nodes":[],"problems":[]})");
}

}  // namespace naru::broker::nodes_test
