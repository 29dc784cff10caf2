// test/broker/app/store/definition_rows_test.cpp
#include "broker/app/store/definition_rows.hpp"

#include <catch2/catch.hpp>

#include "storage/kv/mem_kv.hpp"
#include "storage/tables/meta.hpp"

namespace naru::broker::definition_rows_test {
namespace {

constexpr FormatVersion with_rows = feature::definition_rows.version;

struct StoredCopy {
  storage::MemKv store;
  DefinitionRows rows;
  storage::Definitions definitions;

  // Returns the number of changed rows, and checks that a start would read the definitions.
  std::size_t commit(FormatVersion version) {
    const storage::Batch batch = rows.update(definitions, version);
    REQUIRE(store.commit(batch, storage::Durability::synced).has_value());
    std::size_t differences = 0;
    read().definitions.each_change_since(definitions, [&](auto&&...) { ++differences; });
    CHECK(differences == 0);
    return batch.count();
  }
  storage::StoredDefinitions read() const { return storage::read_definitions(store).value(); }
};

TEST_CASE("a changed definition writes one row, once the format has a row for each") {
  StoredCopy copy;
  copy.rows.start(copy.read(), false);
  CHECK(copy.commit(with_rows - 1) == 0);
  for (int i = 0; i < 100; ++i) copy.definitions.put("$zone/z" + std::to_string(i), "{}");
  CHECK(copy.commit(with_rows - 1) == 1);
  CHECK_FALSE(copy.read().has_own_rows);

  copy.definitions.erase("$zone/z1");
  CHECK(copy.commit(with_rows) > 99);
  copy.rows.start(copy.read(), false);
  copy.definitions.put("$user/ann", "{}");
  CHECK(copy.commit(with_rows) == 1);
  copy.definitions.erase("$zone/z2");
  CHECK(copy.commit(with_rows) == 1);
  CHECK(copy.commit(with_rows) == 0);
}

TEST_CASE("the stored definitions are written again after a failed commit") {
  StoredCopy copy;
  copy.rows.start(copy.read(), true);
  copy.commit(with_rows);
  CHECK(copy.read().is_stored);
  copy.definitions = {{"$user/ann", "{}"}, {"$user/bob", "{}"}};
  copy.commit(with_rows);

  copy.definitions.erase("$user/ann");
  CHECK(copy.rows.update(copy.definitions, with_rows).count() == 1);
  copy.rows.on_commit_failed();
  copy.commit(with_rows);
  CHECK_FALSE(copy.rows.must_rewrite());
}

}  // namespace
}  // namespace naru::broker::definition_rows_test
