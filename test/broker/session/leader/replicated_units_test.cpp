// test/broker/session/leader/replicated_units_test.cpp
#include "broker/session/leader/replicated_units.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::replicated_units_test {
namespace {

using Requests = std::vector<std::uint64_t>;

struct Units {
  void add(std::uint64_t request, const std::vector<LaneId>& lanes) {
    PendingUnit unit;
    unit.request = request;
    for (const LaneId lane : lanes)
      unit.records.emplace_back().record.head = {lane, 1, ++last[lane]};
    units.add(std::move(unit));
  }
  Requests commit(LaneId lane, std::size_t records) {
    units.on_committed({lane, 1, decltype(LaneCommit::journal_numbers)(records)});
    Requests finished;
    while (const auto unit = units.take_finished()) finished.push_back(unit->request);
    return finished;
  }

  ReplicatedUnits units;
  std::map<LaneId, std::uint64_t> last;
};

}  // namespace

TEST_CASE("A lane that cannot commit delays only what depends on it", "[replication]") {
  Units shard;
  shard.add(1, {7});
  shard.add(2, {8});
  shard.add(3, {7, 9});
  shard.add(4, {9});
  shard.add(5, {});
  shard.add(6, {8});
  CHECK(shard.commit(8, 2) == Requests{2, 6});
  CHECK(shard.commit(9, 2).empty());
  SECTION("it commits") { CHECK(shard.commit(7, 2) == Requests{1, 3, 4, 5}); }
  SECTION("it goes to another leader") {
    shard.units.abandon(7);
    CHECK(shard.commit(8, 0) == Requests{1, 3, 4, 5});
  }
  CHECK(shard.units.empty());
}

}  // namespace naru::broker::replicated_units_test
