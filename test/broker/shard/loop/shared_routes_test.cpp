// test/broker/shard/loop/shared_routes_test.cpp
//
// Goal: however many threads subscribe and match at once, other nodes end up with what is there,
// and nobody waits for ever. Method: threads that toggle the same few filters, one that hears the
// news as another node does, and readers that never pause.

#include "broker/shard/loop/shared_routes.hpp"

#include <algorithm>
#include <array>
#include <thread>

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"
#include "test/support/measuring.hpp"

namespace naru::broker::shared_routes_test {
namespace {

constexpr std::uint64_t owners = 4;
constexpr int changes = 20'000;
constexpr std::array filters{"fleet/1/+/status", "fleet/+/+/status", "fleet/#"};

Route client(std::uint64_t owner) { return {owner, 0, 0, Route::Kind::connection, 1}; }

}  // namespace

TEST_CASE("B37 B42: threads that toggle one filter leave other nodes with what is there",
          "[routes][threads][measures]") {
  SharedRoutes here;
  here.begin_telling();
  NodeRoutes there;
  std::atomic<std::uint64_t> toggling{owners};
  std::array<Duration, owners> longest{};  // That one of them had to wait for the others.
  const auto toggle = [&](std::uint64_t owner) {
    Rng rng{owner};
    const SystemClock clock;
    Instant before = clock.now();
    for (int i = 0; i < changes; ++i) {
      const Instant now = clock.now();
      longest[owner - 1] = std::max(longest[owner - 1], now - std::exchange(before, now));
      const char* const filter = filters[rng.below(filters.size())];
      if (rng.chance(0.5)) {
        here.add(filter, client(owner));
      } else {
        here.remove(filter, client(owner));
      }
    }
    --toggling;
  };
  const auto read = [&] {
    for (Matches matches; toggling != 0;) here.match("fleet/1/door/status", matches);
  };
  std::vector<std::thread> threads;
  for (std::uint64_t owner = 1; owner <= owners; ++owner) threads.emplace_back(toggle, owner);
  for (int i = 0; i < 2; ++i) threads.emplace_back(read);
  const auto hear = [&] {
    for (const RouteNews& news : here.take_news()) there.hear(1, news);
  };
  while (toggling != 0) hear();
  for (std::thread& thread : threads) thread.join();
  if (test::is_measuring()) {
    CHECK(std::ranges::max(longest) < Seconds{5});  // A client gives up after ten.
  }
  hear();
  for (const Bytes topic : {"fleet/1/door/status", "fleet/2/door/status", "fleet/x"}) {
    Matches own, heard;
    here.match(topic, own);
    there.match(topic, heard);
    CHECK(own.routes.empty() == heard.routes.empty());
  }
  std::size_t wanted = 0;
  for (std::size_t part = 0; part < NodeRoutes::parts; ++part) {
    wanted += here.tell_part(part, 0).size();
  }
  CHECK(there.size() == wanted);
}

TEST_CASE("B42: threads of which one is always matching keep no filter out",
          "[routes][threads][measures]") {
  constexpr int readers = 8;
  SharedRoutes routes;
  for (std::uint64_t owner = 1; owner <= 1000; ++owner) routes.add("fleet/#", client(owner));
  const SystemClock clock;
  // A client gives up after ten seconds. The longer limit only turns starvation into a failure.
  const Instant deadline = clock.now() + Seconds{test::is_measuring() ? 10 : 60};
  std::atomic<int> begun{0};
  std::atomic<bool> is_done{false};
  const auto read = [&] {
    ++begun;
    for (Matches matches; !is_done && clock.now() < deadline;) routes.match("fleet/1", matches);
  };
  std::vector<std::jthread> threads;
  for (int i = 0; i < readers; ++i) threads.emplace_back(read);
  while (begun < readers) std::this_thread::yield();
  routes.add("fleet/+", client(1));
  is_done = true;
  CHECK(clock.now() < deadline);
}

}  // namespace naru::broker::shared_routes_test
