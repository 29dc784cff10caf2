// test/broker/session/command/ledger_test.cpp
//
// Goal: a command goes forward through its states and never leaves an end; what has ended is kept
// up to a bound. Method: the whole table of transitions, then counts.

#include "broker/session/command/ledger.hpp"

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"
#include "test/support/memory_pages.hpp"

namespace naru::broker::ledger_test {
namespace {

CommandRow row(BytesView id, CommandState state, WallMillis created = 1) {
  CommandRow made;
  made.device = "car";
  made.id = Bytes{id};
  made.created_at = created;
  made.steps = {{state, created}};
  return made;
}

constexpr int state_count = 11;

}  // namespace

TEST_CASE("A command goes forward, and out of an end only by what its device has done",
          "[ledger]") {
  for (int from = 0; from < state_count; ++from) {
    for (int to = 0; to < state_count; ++to) {
      const auto before = static_cast<CommandState>(from);
      const auto after = static_cast<CommandState>(to);
      const bool is_late = before == CommandState::expired && to >= 5 && to <= 7;
      CHECK(may_follow(before, after) == (is_late || (from < 5 && to > from)));
    }
    const auto state = static_cast<CommandState>(from);
    CHECK(command_state(name(state)) == state);
    CHECK(has_ended(state) == (from >= 5));
    CHECK(device_may_report(state) == (from >= 3 && from <= 7));
  }
  CHECK_FALSE(command_state("nonsense"));
}

TEST_CASE("The ledger keeps the newest row of each command and counts them", "[ledger]") {
  Ledger ledger;
  ledger.put(row("b", CommandState::queued, 1));
  ledger.put(row("a", CommandState::queued, 2));
  CHECK(ledger.open() == 2);
  REQUIRE(ledger.open_of("car").size() == 2);
  CHECK(ledger.open_of("car")[0]->id == "b");
  ledger.put(row("b", CommandState::succeeded, 1));
  ledger.put(row("b", CommandState::succeeded, 1));
  CHECK(ledger.open() == 1);
  CHECK(ledger.ended() == 1);
  CHECK(state_of(*ledger.find("car", "b")) == CommandState::succeeded);
  CHECK(ledger.find("car", "c") == nullptr);
  ledger.erase("car", "b");
  ledger.erase("car", "b");
  ledger.erase("bus", "b");
  CHECK(ledger.ended() == 0);
  CHECK(ledger.of("bus", 10).empty());
}

TEST_CASE("A list has all open commands and the newest ended ones", "[ledger]") {
  Ledger ledger;
  ledger.put(row("open", CommandState::sent, 0));
  for (WallMillis i = 1; i <= 60; ++i) {
    ledger.put(row("c" + std::to_string(i), CommandState::failed, i));
  }
  std::vector<Bytes> ids;
  for (const CommandRow& each : ledger.of("car", 2)) ids.push_back(each.id);
  CHECK(ids == std::vector<Bytes>{"open", "c59", "c60"});
  CHECK(ledger.find("car", "c1") != nullptr);
}

TEST_CASE("A group has the open commands of its own name and device", "[ledger]") {
  Ledger ledger;
  const auto put = [&](const char* device, const char* id, const char* group, CommandState state) {
    CommandRow grouped = row(id, state, 1);
    grouped.device = device;
    grouped.group = group;
    ledger.put(grouped);
  };
  put("car", "a", "door", CommandState::queued);
  put("car", "b", "door", CommandState::sent);
  put("car", "c", "doors", CommandState::queued);
  put("car1", "d", "door", CommandState::queued);
  put("car", "b", "door", CommandState::delivered);
  CHECK(ledger.open_in_group("car", "door") == std::vector<Bytes>{"a", "b"});
  put("car", "a", "door", CommandState::superseded);
  CHECK(ledger.open_in_group("car", "door") == std::vector<Bytes>{"b"});
  ledger.erase("car", "b");
  CHECK(ledger.open_in_group("car", "door").empty());
}

TEST_CASE("The ledger's totals equal those of its rows after any change", "[ledger]") {
  const std::vector<Bytes> devices{"car", "car1", "van"}, ids{"a", "campaign-x", "campaign-y", "z"};
  Rng rng{GENERATE(1u, 2u, 3u)};
  test::MemoryPages pages{128, 5};
  Ledger ledger{&pages};
  std::map<std::pair<Bytes, Bytes>, CommandRow> model;
  for (int step = 0; step < 400; ++step) {
    CommandRow changed = row(ids[rng.below(ids.size())],
                             static_cast<CommandState>(rng.below(state_count)), 1 + rng.below(50));
    changed.device = devices[rng.below(devices.size())];
    changed.result = Bytes(rng.below(40), 'r');
    if (rng.below(5) < 3) {
      ledger.erase(changed.device, changed.id);
      model.erase({changed.device, changed.id});
    } else {
      ledger.put(changed);
      model[{changed.device, changed.id}] = changed;
    }

    std::map<Bytes, Ledger::Usage> usages;
    std::map<Bytes, Ledger::StateCounts> counts;
    Ledger::StateCounts all_counts{};
    std::size_t open = 0, bytes = 0;
    for (const auto& [name, each] : model) {
      const CommandRow* const found = ledger.find(each.device, each.id);
      REQUIRE((found != nullptr && found->result == each.result));
      ++counts[each.id][static_cast<std::size_t>(state_of(each))];
      ++all_counts[static_cast<std::size_t>(state_of(each))];
      if (has_ended(state_of(each))) continue;
      usages[each.device].bytes += memory_of(each);
      bytes += memory_of(each);
      ++usages[each.device].open;
      ++open;
      REQUIRE(ledger.newest_open_at(each.device) >= each.created_at);
    }
    for (const Bytes& device : devices) {
      REQUIRE(ledger.usage_of(device).open == usages[device].open);
      REQUIRE(ledger.usage_of(device).bytes == usages[device].bytes);
      REQUIRE(ledger.open_of(device).size() == usages[device].open);
      const auto first = model.lower_bound({device, {}});
      REQUIRE(ledger.knows(device) == (first != model.end() && first->first.first == device));
    }
    for (const char* id : {"campaign-x", "campaign-y"})
      REQUIRE(ledger.campaign_counts(id) == counts[id]);
    REQUIRE(ledger.counts() == all_counts);
    REQUIRE(ledger.open() == open);
    REQUIRE(ledger.ended() == model.size() - open);
    REQUIRE(ledger.bytes() == bytes);
  }
}

TEST_CASE("An ended command is erased after its retention, and not before its expiry", "[ledger]") {
  CommandRow ended = row("c", CommandState::succeeded, 1'000'000);
  ended.expires_wall = 1'060'000;
  ended.expires_at = 65'000;  // So it ended at store time 5,000.
  CHECK(erase_at(ended, 100'000) == 105'000);
  CHECK(erase_at(ended, 1'000) == 65'000);
  ended.steps.back().at += 1'000 * report_time;  // The clock was set forward.
  CHECK(erase_at(ended, 1'000) == 66'000 + report_time);
}

TEST_CASE("A command that ends after the clock was set back keeps its retention", "[ledger]") {
  CommandRow ended = row("c", CommandState::queued, 1'000'000);
  ended.expires_wall = 1'060'000;
  ended.expires_at = 65'000;
  ended.steps.push_back({CommandState::expired, 500});
  CHECK(erase_at(ended, 100'000) == 165'000);
}

}  // namespace naru::broker::ledger_test
