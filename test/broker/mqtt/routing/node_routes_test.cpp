// test/broker/mqtt/routing/node_routes_test.cpp
//
// Goal: after any changes every node knows exactly what the others want, however often they lose
// sight of one another. Method: a few cases by hand; then random
// adds and removes on three nodes that hear one another's news in order, with links that are cut
// and made anew, beside the rows the nodes own.

#include <catch2/catch.hpp>
#include <deque>
#include <map>
#include <set>

#include "broker/mqtt/routing/node_routes.hpp"
#include "storage/base/rng.hpp"

namespace naru::broker::node_routes_test {
namespace {

using Kind = RouteNews::Kind;

Route client(std::uint64_t owner) { return {owner, 0, 0, Route::Kind::connection, 1}; }
Route session(std::uint64_t owner, std::uint16_t lane) {
  return {owner, 0, lane, Route::Kind::session, 1};
}
bool wants(const NodeRoutes& routes, BytesView topic, Route::Kind kind, std::uint16_t place) {
  Matches matches;
  routes.match(topic, matches);
  return std::ranges::any_of(matches.routes, [&](const Route& route) {
    return route.kind == kind && route.place == place;
  });
}

}  // namespace

TEST_CASE("A filter is told of when its first wants it and its last has gone", "[routes]") {
  NodeRoutes routes;
  routes.begin_telling();
  routes.add("a/+", client(1));
  routes.add("a/+", client(2));
  routes.add("a/+", session(1, 7));
  CHECK(routes.take_news() == std::vector<RouteNews>{{Kind::wanted, Route::Kind::node, 0, "a/+"},
                                                     {Kind::wanted, Route::Kind::lane, 7, "a/+"}});
  routes.remove("a/+", client(1));
  CHECK(routes.take_news().empty());
  routes.remove("a/+", client(2));
  CHECK(routes.take_news() ==
        std::vector<RouteNews>{{Kind::unwanted, Route::Kind::node, 0, "a/+"}});
  routes.remove("a/+", client(2));
  CHECK(routes.take_news().empty());
}

TEST_CASE("What other nodes want is told in pages, in the order of filters", "[routes]") {
  NodeRoutes routes;
  routes.add("a/1", client(1));  // Nobody else's.
  for (const char digit : {'5', '2', '4', '1', '3'}) {
    routes.hear(2, {Kind::wanted, Route::Kind::node, 0, Bytes{"a/"} + digit});
  }
  routes.hear(3, {Kind::wanted, Route::Kind::lane, 9, "a/+"});
  routes.hear(3, {Kind::wanted, Route::Kind::lane, 7, "a/+"});
  routes.hear(3, {Kind::wanted, Route::Kind::node, 0, "a/+"});
  const auto filters = [&](const FarQuery& query) {
    Bytes text;
    for (const auto& [filter, nodes] : routes.far(query).filters) text += filter + ' ';
    return text;
  };
  const FarRoutes page = routes.far({{}, 3, 0, {}});
  CHECK(page.has_more);
  CHECK(page.counts.at(2).clients == 5);
  CHECK(page.counts.at(3).lanes == 2);
  CHECK(page.filters.at("a/+").at(3).lanes.size() == 2);
  CHECK(page.filters.at("a/+").at(3).by_clients);
  CHECK(filters({{}, 3, 0, {}}) == "a/+ a/1 a/2 ");
  CHECK(filters({"a/2", 3, 0, {}}) == "a/3 a/4 a/5 ");
  CHECK_FALSE(routes.far({"a/2", 3, 0, {}}).has_more);
  CHECK(filters({{}, 9, 2, "a/4"}) == "a/4 ");
  CHECK(filters({{}, 9, 0, "a/4"}) == "a/+ a/4 ");
}

TEST_CASE("Of a node that is lost only its lanes still want something", "[routes]") {
  NodeRoutes routes;
  routes.hear(3, {Kind::wanted, Route::Kind::node, 0, "live"});
  routes.hear(3, {Kind::wanted, Route::Kind::lane, 9, "kept"});
  routes.lose(3);
  CHECK_FALSE(wants(routes, "live", Route::Kind::node, 3));
  CHECK(wants(routes, "kept", Route::Kind::lane, 9));
}

// Who starts while a node is dead hears from others what its lanes want.
TEST_CASE("What a lost node's lanes want can be told by another", "[routes]") {
  NodeRoutes knows, asks;
  knows.hear(3, {Kind::wanted, Route::Kind::node, 0, "live"});
  knows.hear(3, {Kind::wanted, Route::Kind::lane, 9, "kept/+"});
  knows.hear(2, {Kind::wanted, Route::Kind::lane, 8, "other"});
  knows.lose(3);
  for (const RouteNews& each : knows.tell_all(3)) asks.hear(3, each);
  CHECK(asks.size() == 1);
  CHECK(wants(asks, "kept/a", Route::Kind::lane, 9));
}

// B31: nothing is missing while everything is told again, and what is gone goes at its end.
TEST_CASE("B31: what a node tells anew replaces what it told before", "[routes]") {
  NodeRoutes routes;
  routes.hear(3, {Kind::wanted, Route::Kind::lane, 9, "old"});
  routes.hear(3, {Kind::wanted, Route::Kind::lane, 9, "both"});
  routes.hear(2, {Kind::wanted, Route::Kind::lane, 8, "old"});
  routes.hear(3, {Kind::all, Route::Kind::node, 0, {}});
  routes.hear(3, {Kind::wanted, Route::Kind::lane, 9, "both"});
  CHECK(wants(routes, "old", Route::Kind::lane, 9));
  routes.hear(3, {Kind::all_told, Route::Kind::node, 0, {}});
  CHECK_FALSE(wants(routes, "old", Route::Kind::lane, 9));
  CHECK(wants(routes, "old", Route::Kind::lane, 8));
  CHECK(wants(routes, "both", Route::Kind::lane, 9));
}

TEST_CASE("B16 B26: who has heard other routes than there are notices, and is told anew",
          "[routes]") {
  NodeRoutes writer, reader;
  writer.begin_telling();
  writer.add("a", client(1));
  const auto tell = [&] {
    for (const RouteNews& each : writer.tell_all()) reader.hear(3, each);
  };
  const auto hear_of_sum = [&](bool hears_news) {
    for (const RouteNews& each : writer.take_news_and_sum()) {
      if (hears_news || each.kind == Kind::sum) reader.hear(3, each);
    }
    return reader.take_wrong(3);
  };
  CHECK_FALSE(hear_of_sum(false));  // It has not been told yet.
  tell();
  CHECK_FALSE(hear_of_sum(true));
  writer.add("b/+", session(1, 7));
  CHECK_FALSE(hear_of_sum(true));
  if (GENERATE(true, false)) {
    writer.add("c", client(2));
  } else {
    writer.remove("b/+", session(1, 7));
  }
  CHECK(hear_of_sum(false));
  CHECK_FALSE(hear_of_sum(false));  // It has asked.
  CHECK(reader.wrong_sums() == 1);
  tell();
  CHECK_FALSE(hear_of_sum(true));
  reader.lose(3);
  CHECK_FALSE(hear_of_sum(true));
}

namespace {

struct Cluster {
  static constexpr MemberNumber nodes = 3;
  struct Link {
    bool open = false;
    std::deque<RouteNews> news;
    std::size_t part = NodeRoutes::parts;  // Of all there is, to be told next.
  };
  NodeRoutes routes[nodes + 1];
  std::map<std::pair<MemberNumber, MemberNumber>, Link> links;
  std::set<std::tuple<MemberNumber, Bytes, std::uint64_t>> rows;  // Who has what, by owner.

  void flush(MemberNumber node) {
    if (!routes[node].has_news()) return;
    for (const RouteNews& news : routes[node].take_news_and_sum()) {
      for (auto& [pair, link] : links) {
        if (pair.first == node && link.open) link.news.push_back(news);
      }
    }
  }
  void cut(MemberNumber from, MemberNumber to) {
    Link& link = links[{from, to}];
    if (!link.open) return;
    link = {};
    routes[to].lose(from);
  }
  void open(MemberNumber from, MemberNumber to) {
    Link& link = links[{from, to}];
    if (link.open) return;
    flush(from);
    link.open = true;
    link.part = 0;
    link.news.push_back({Kind::all, Route::Kind::node, 0, {}});
  }
  // So many parts more, each behind the news of before.
  void tell(MemberNumber from, MemberNumber to, std::size_t most) {
    Link& link = links[{from, to}];
    for (; link.open && link.part < NodeRoutes::parts && most > 0; --most) {
      flush(from);
      for (RouteNews& news : routes[from].tell_part(link.part)) {
        link.news.push_back(std::move(news));
      }
      if (++link.part < NodeRoutes::parts) continue;
      link.news.push_back({Kind::all_told, Route::Kind::node, 0, {}});
    }
  }
  void hear(MemberNumber from, MemberNumber to, std::size_t most) {
    Link& link = links[{from, to}];
    for (; most > 0 && !link.news.empty(); --most) {
      routes[to].hear(from, link.news.front());
      link.news.pop_front();
    }
  }
};

Route route_of(std::uint64_t owner) {
  return owner % 2 == 0 ? client(owner) : session(owner, static_cast<std::uint16_t>(owner % 5));
}

}  // namespace

TEST_CASE("B26 B28 B30 B32: every node ends up with what the others want", "[routes]") {
  static constexpr const char* filters[] = {"a/b", "a/+", "a/#", "+/b", "#", "c"};
  static constexpr const char* topics[] = {"a/b", "a/c", "x/b", "c", "a"};
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    INFO("seed " << seed);
    Rng rng{seed};
    Cluster cluster;
    for (MemberNumber node = 1; node <= Cluster::nodes; ++node) {
      cluster.routes[node].begin_telling();
    }
    const auto any_node = [&] { return static_cast<MemberNumber>(1 + rng.below(Cluster::nodes)); };
    for (int step = 0; step < 2'000; ++step) {
      const MemberNumber node = any_node(), other = any_node();
      const Bytes filter = filters[rng.below(std::size(filters))];
      const std::uint64_t owner = node * 100u + rng.below(8);
      if (rng.chance(0.5)) {
        cluster.routes[node].add(filter, route_of(owner));
        cluster.rows.emplace(node, filter, owner);
      } else {
        cluster.routes[node].remove(filter, route_of(owner));
        cluster.rows.erase({node, filter, owner});
      }
      if (rng.chance(0.5)) cluster.flush(node);
      if (node == other) continue;
      cluster.tell(node, other, rng.below(100));
      cluster.hear(node, other, rng.below(4));
      if (rng.chance(0.02)) cluster.cut(node, other);
      if (rng.chance(0.1)) cluster.open(node, other);
    }
    for (MemberNumber from = 1; from <= Cluster::nodes; ++from) {
      cluster.flush(from);
      for (MemberNumber to = 1; to <= Cluster::nodes; ++to) {
        if (from == to) continue;
        cluster.open(from, to);
        cluster.tell(from, to, SIZE_MAX);
        cluster.hear(from, to, SIZE_MAX);
        CHECK(cluster.routes[to].wrong_sums() == 0);
        for (const Bytes topic : topics) {
          Matches own, heard;
          cluster.routes[from].match(topic, own);
          cluster.routes[to].match(topic, heard);
          std::set<std::uint16_t> lanes, lanes_heard;
          bool live = false, live_heard = false;
          for (const Route& route : own.routes) {
            if (route.kind == Route::Kind::session) lanes.insert(route.place);
            live = live || route.kind == Route::Kind::connection;
          }
          for (const Route& route : heard.routes) {
            if (route.kind == Route::Kind::lane && route.owner == from) {
              lanes_heard.insert(route.place);
            }
            live_heard = live_heard || (route.kind == Route::Kind::node && route.place == from);
          }
          CHECK(lanes_heard == lanes);
          CHECK(live_heard == live);
        }
      }
    }
  }
}

}  // namespace naru::broker::node_routes_test
