// test/broker/mqtt/routing/filter_index_test.cpp
//
// Goal: the index finds exactly the rows whose filter matches. Method: random filters, topics,
// additions and removals from a small alphabet, beside a list that asks mqtt::filter_matches.

#include "broker/mqtt/routing/filter_index.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <tuple>

#include <catch2/catch.hpp>

#include "broker/mqtt/topics.hpp"
#include "storage/base/rng.hpp"

namespace naru::broker::filter_index_test {
namespace {

Bytes random_text(Rng& rng, bool filter) {
  static constexpr BytesView levels[] = {"a", "b", "", "$s", "long-level", "+", "+"};
  Bytes text;
  const std::uint64_t count = 1 + rng.below(4);
  for (std::uint64_t i = 0; i < count; ++i) {
    if (i > 0) text.push_back('/');
    text.append(levels[rng.below(filter ? std::size(levels) : 5)]);
  }
  if (filter && rng.chance(0.3)) text.append(text.empty() ? "#" : "/#");
  return text.empty() ? Bytes{"a"} : text;
}

using Row = std::tuple<std::uint64_t, std::uint8_t>;  // Owner, options.

std::vector<Row> sorted(const std::vector<Route>& routes) {
  std::vector<Row> rows;
  for (const Route& route : routes) rows.emplace_back(route.owner, route.options);
  std::ranges::sort(rows);
  return rows;
}

}  // namespace

TEST_CASE("The index agrees with the specification's rule on every input", "[routes]") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    INFO("seed " << seed);
    Rng rng{seed};
    FilterIndex index;
    std::map<std::pair<Bytes, std::uint64_t>, std::uint8_t> model;
    Matches matches;
    for (int step = 0; step < 400; ++step) {
      const Bytes filter = random_text(rng, true);
      REQUIRE(mqtt::valid_filter(filter));
      Route route;
      route.owner = 1 + rng.below(5);
      route.options = static_cast<std::uint8_t>(rng.below(3));
      const auto key = std::pair{filter, route.owner};
      if (rng.chance(0.6)) {
        REQUIRE(index.add(filter, route) == !model.contains(key));
        model[key] = route.options;
      } else {
        REQUIRE(index.remove(filter, route) == (model.erase(key) == 1));
      }
      REQUIRE(index.size() == model.size());
      const Bytes topic = random_text(rng, false);
      std::vector<Row> expected;
      for (const auto& [row, options] : model) {
        if (mqtt::filter_matches(row.first, topic)) expected.emplace_back(row.second, options);
      }
      std::ranges::sort(expected);
      index.match(topic, matches);
      INFO("topic '" << topic << "'");
      REQUIRE(sorted(matches.routes) == expected);
      REQUIRE((matches.filters > 1 || matches.routes.size() == expected.size()));
    }
    for (const auto& [row, options] : model) {
      Route owner;
      owner.owner = row.second;
      REQUIRE(index.remove(row.first, owner));
    }
    CHECK(index.size() == 0);
  }
}

TEST_CASE("Tens of thousands of filters come and go and are found meanwhile", "[routes]") {
  Rng rng{5};
  FilterIndex index;
  std::map<Bytes, std::uint64_t> model;  // -> owner
  Matches matches;
  std::size_t largest = 0;
  for (std::uint64_t step = 1; step <= 200'000; ++step) {
    const Bytes car = "fleet/VIN" + std::to_string(rng.below(20'000));
    const std::array filters{car + "/commands", car + "/+", car + "/#"};
    const Bytes& filter = filters[rng.below(filters.size())];
    const auto known = model.find(filter);
    if (known == model.end() && rng.chance(step < 100'000 ? 1 : 0.02)) {
      REQUIRE(index.add(filter, {step, 0, 0, Route::Kind::session, 0}));
      model.emplace(filter, step);
    } else if (known != model.end() && rng.chance(step < 100'000 ? 0.1 : 1)) {
      REQUIRE(index.remove(filter, {known->second, 0, 0, Route::Kind::session, 0}));
      model.erase(known);
    }
    largest = std::max(largest, model.size());
    REQUIRE(index.size() == model.size());
    std::vector<Row> expected;
    for (const Bytes& each : filters) {
      if (const auto row = model.find(each); row != model.end()) {
        expected.emplace_back(row->second, std::uint8_t{0});
      }
    }
    std::ranges::sort(expected);
    index.match(filters[0], matches);
    REQUIRE(sorted(matches.routes) == expected);
    REQUIRE(matches.filters == expected.size());
  }
  CHECK(largest > 40'000);
  CHECK(model.size() < largest / 4);
}

TEST_CASE("An owner has one row a filter; kinds and places are different owners", "[routes]") {
  FilterIndex index;
  CHECK(index.add("a/+", {1, 5, 0, Route::Kind::session, 1}));
  CHECK_FALSE(index.add("a/+", {1, 6, 0, Route::Kind::session, 2}));
  CHECK(index.add("a/+", {1, 0, 1, Route::Kind::session, 0}));
  CHECK(index.add("a/+", {1, 0, 0, Route::Kind::connection, 0}));
  Matches matches;
  index.match("a/b", matches);
  CHECK(matches.filters == 1);
  REQUIRE(matches.routes.size() == 3);
  CHECK(matches.routes[0].subscription_id == 6);
  CHECK_FALSE(index.remove("a/b", {1, 0, 0, Route::Kind::session, 0}));
  CHECK(index.remove("a/+", {1, 0, 0, Route::Kind::session, 0}));
  CHECK(index.size() == 2);
}

TEST_CASE("A filter stays in its part, and its rows follow one another", "[routes]") {
  Rng rng{7};
  FilterIndex index;
  std::map<Bytes, std::size_t> part_of;
  for (int step = 0; step < 2'000; ++step) {
    Route route;
    route.owner = 1 + rng.below(3);
    const Bytes filter = random_text(rng, true);
    rng.chance(0.6) ? index.add(filter, route) : index.remove(filter, route);
    std::map<Bytes, std::size_t> now;
    std::size_t rows = 0;
    for (std::size_t part = 0; part < FilterIndex::parts; ++part) {
      Bytes last;
      index.each_in(part, [&](BytesView text, const Route&) {
        ++rows;
        if (std::exchange(last, Bytes{text}) != text) REQUIRE(now.emplace(text, part).second);
      });
    }
    REQUIRE(rows == index.size());
    for (const auto& [text, part] : now) {
      const auto before = part_of.find(text);
      REQUIRE((before == part_of.end() || before->second == part));
    }
    part_of = std::move(now);
  }
  CHECK(part_of.size() > 200);
}

TEST_CASE("Filters of more shapes than there is room for are found, too", "[routes]") {
  FilterIndex index;
  constexpr std::size_t levels = 7;
  Matches matches;
  for (std::uint64_t plus = 0; plus < 1u << levels; ++plus) {
    Bytes filter;
    for (std::size_t level = 0; level < levels; ++level) {
      filter += (level == 0 ? "" : "/") + Bytes{(plus >> level & 1) != 0 ? "+" : "a"};
    }
    index.add(filter, {plus + 1, 0, 0, Route::Kind::session, 0});
    index.match("a/a/a/a/a/a/a", matches);
    REQUIRE(matches.filters == plus + 1);
  }
  index.match("a/a/a/a/a/a/b", matches);
  CHECK(matches.filters == 1u << (levels - 1));
}

TEST_CASE("Filters that are chosen to fill one part of the table are found, too", "[routes]") {
  constexpr std::size_t length = 60'000;
  const Route route{1, 0, 0, Route::Kind::session, 0};
  FilterIndex index;
  std::vector<Bytes> filters;
  Bytes filter(length, 'x');
  for (int n = 1'000'000; filters.size() < FilterTable::part_bytes_max / length + 3; ++n) {
    filter.replace(0, 7, std::to_string(n));
    if (FilterTable::Key{filter}.hash % FilterTable::parts != 0) continue;
    REQUIRE(index.add(filters.emplace_back(filter), route));
  }
  Matches matches;
  for (const Bytes& each : filters) {  // The last ones when there is room again.
    REQUIRE_FALSE(index.add(each, route));
    index.match(each, matches);
    REQUIRE(matches.filters == 1);
    REQUIRE(index.remove(each, route));
  }
  CHECK(index.size() == 0);
}

TEST_CASE("A filter of many levels is found in a topic of many levels", "[routes]") {
  const std::size_t levels = GENERATE(63u, 64u, 65u, 200u);
  Bytes topic = "a";
  for (std::size_t level = 1; level < levels; ++level) topic += "/";
  FilterIndex index;
  const Route route{1, 0, 0, Route::Kind::session, 0};
  for (const Bytes& filter : {"+" + topic.substr(1), topic + "/#", topic.substr(0, 5) + "/#"}) {
    index.add(filter, route);
  }
  Matches matches;
  index.match(topic, matches);
  CHECK(matches.filters == 3);
  index.match(topic + "/", matches);
  CHECK(matches.filters == 2);
}

}  // namespace naru::broker::filter_index_test
