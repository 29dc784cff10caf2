// test/broker/backup/decision_log_test.cpp
#include "broker/backup/decision_log.hpp"

#include <catch2/catch.hpp>
#include <set>

#include "broker/backup/decision_objects.hpp"
#include "broker/backup/replayed_store.hpp"
#include "storage/kv/mem_kv.hpp"
#include "storage/tables/meta.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker::decision_log_test {
namespace {

using Changes = std::vector<DecisionPart::Change>;
using Records = ReplayedStore::Records;

constexpr WallMillis hour = 3'600'000, backup_at = 10 * hour;

class MemoryObjects final : public ObjectStore {
 public:
  Result<void> put(const Bytes& name, BytesView content) override {
    objects_[name] = content;
    return {};
  }
  Result<Bytes> get(const Bytes& name) override { return objects_.at(name); }
  Result<std::vector<Bytes>> list(const Bytes& folder) override {
    std::set<Bytes> names;
    for (const auto& [name, content] : objects_) {
      if (name.starts_with(folder))
        names.insert(name.substr(folder.size(), name.find('/', folder.size()) - folder.size()));
    }
    return std::vector<Bytes>{names.begin(), names.end()};
  }
  Result<void> erase(const Bytes& name) override {
    objects_.erase(name);
    return {};
  }

 private:
  std::map<Bytes, Bytes> objects_;
};

// The backup was taken during run 2, and has the users ann and bob.
struct Site {
  Site() {
    ReplayedStore store{rows};
    store.set(Bytes{run_record_key}, "2");
    store.set("$user/ann", "old");
    store.set("$user/bob", "old");
    REQUIRE(store.commit(0).has_value());
    REQUIRE(store.load().has_value());
    version = store.newest();
    put({2, 0, hour}, {{hour, 1, "$user/ann", "older"}, {hour, 1, "$user/gone", "older"}});
  }

  void put(const PartName& name, Changes changes) {
    const DecisionPart part{name.run - 1, std::move(changes)};
    REQUIRE(destination.put(name.text(), storage::encode_row(part)).has_value());
  }

  ReplayedDecisions replay(std::optional<WallMillis> until = std::nullopt) {
    return replay_from(destination, until)(rows, backup_at).value();
  }

  Records records() {
    ReplayedStore store{rows};
    REQUIRE(store.load().has_value());
    Records all = store.records();
    all.erase(Bytes{run_record_key});
    return all;
  }

  storage::MemKv rows;
  BackupDestination destination{"/backup", std::make_unique<MemoryObjects>(), BackupKey{}};
  std::uint64_t version = 0;
};

DecisionPart::Change erasure_at(WallMillis at, const Bytes& name) {
  return {at, 1, "$decision/" + name,
          encode_decision({.at = at, .erasure = storage::ErasureScope{"car"}})};
}

}  // namespace

TEST_CASE("decision log: only the changes after the backup are replayed") {
  Site site;
  site.put({2, 1}, {{9 * hour, site.version, "$user/bob", ""},
                    {11 * hour, site.version + 1, "$user/ann", ""},
                    {12 * hour, site.version + 2, "$user/eve", "new"},
                    {12 * hour, site.version + 3, "$restore/1", "new"}});
  const ReplayedDecisions replayed = site.replay();
  CHECK(replayed.gap.empty());
  CHECK(replayed.count == 2);
  CHECK(replayed.through == 12 * hour);
  CHECK(site.records() == Records{{"$user/bob", "old"}, {"$user/eve", "new"}});
  const storage::Definitions copy = storage::read_definitions(site.rows).value().definitions;
  CHECK(copy.contains("$user/eve"));
  CHECK(!copy.contains("$user/ann"));
  ReplayedStore after{site.rows};
  REQUIRE(after.load().has_value());
  CHECK(after.newest() > site.version + 3);
}

TEST_CASE("decision log: a later run supersedes the records of a run, but not its erasures") {
  Site site;
  site.put({2, 1}, {{13 * hour, site.version + 1, "$user/late", "new"},
                    erasure_at(2 * hour, "before"),
                    erasure_at(11 * hour, "after")});
  site.put({3, 0, 12 * hour}, {{12 * hour, 1, "$user/ann", "new"}});
  CHECK(site.replay().gap.empty());
  CHECK(site.records() ==
        Records{{"$erasure/after", erasure_at(11 * hour, "after").value}, {"$user/ann", "new"}});
}

TEST_CASE("decision log: an incomplete snapshot deletes nothing, and is a gap") {
  Site site;
  Bytes fault = "has not finished";
  site.put({3, 0}, {{12 * hour, 1, "$user/ann", "new"}});
  SECTION("without its end") {}
  SECTION("with a missing part") {
    site.put({3, 2, 12 * hour}, {});
    fault = "0000000003/0000000001 is missing";
  }
  SECTION("with a damaged part") {
    REQUIRE(site.destination.put(PartName{3, 1, 12 * hour}.text(), "?").has_value());
    fault = "is damaged";
  }
  CHECK(site.replay().gap.contains(fault));
  CHECK(site.records() == Records{{"$user/ann", "new"}, {"$user/bob", "old"}});
}

TEST_CASE("decision log: a missing run is a gap") {
  Site site;
  site.put({4, 0, 12 * hour}, {});
  CHECK(site.replay().gap == "/backup: decisions/0000000003 is missing");
}

TEST_CASE("decision log: until is a gap only if it leaves a decision out") {
  Site site;
  site.put({2, 1}, {{11 * hour, site.version + 1, "$user/ann", ""}});
  site.put({3, 0, 13 * hour}, {{13 * hour, 1, "$user/bob", "old"}});
  SECTION("a snapshot without a change") { CHECK(site.replay(12 * hour).gap.empty()); }
  SECTION("a deletion and an erasure") {
    site.put({3, 1}, {{14 * hour, 2, "$user/bob", ""}, erasure_at(14 * hour, "a")});
    CHECK(site.replay(12 * hour).gap.contains("left out"));
  }
  CHECK(site.records() == Records{{"$user/bob", "old"}});
}

TEST_CASE("decision log: pruning keeps the last snapshot before the oldest backup") {
  Site site;
  site.put({3, 0, 2 * hour}, {});
  site.put({4, 0}, {});
  site.put({5, 0, backup_at - 1}, {});
  REQUIRE(prune_decisions(site.destination, backup_at).has_value());
  CHECK(list_runs(site.destination).value() == std::vector<std::uint64_t>{3, 4, 5});
}

}  // namespace naru::broker::decision_log_test
