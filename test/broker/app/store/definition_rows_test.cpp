// test/broker/app/store/definition_rows_test.cpp
#include "broker/app/store/definition_rows.hpp"

#include <catch2/catch.hpp>

#include "storage/kv/mem_kv.hpp"
#include "storage/tables/meta.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker::definition_rows_test {
namespace {

struct StoredCopy {
  storage::MemKv store;
  DefinitionRows rows;
  storage::Definitions definitions;

  // Returns the number of changed rows, and checks that a start would read the definitions.
  std::size_t commit() {
    const storage::Batch batch = rows.update(definitions);
    REQUIRE(store.commit(batch, storage::Durability::synced).has_value());
    std::size_t differences = 0;
    read().definitions.each_change_since(definitions, [&](auto&&...) { ++differences; });
    CHECK(differences == 0);
    return batch.count();
  }
  storage::StoredDefinitions read() const { return storage::read_definitions(store).value(); }
};

TEST_CASE("a changed definition writes one row, once the single row of format 3 is replaced") {
  StoredCopy copy;
  storage::DefinitionsRow single{true, {}};
  for (int i = 0; i < 100; ++i) single.entries.push_back({"$zone/z" + std::to_string(i), "{}"});
  storage::Batch old;
  old.put(storage::Family::meta, storage::definitions_key, storage::encode_row(single));
  REQUIRE(copy.store.commit(old, storage::Durability::synced).has_value());
  copy.rows.start(copy.read(), false);
  copy.definitions = copy.read().definitions;
  CHECK_FALSE(copy.read().has_own_rows);

  copy.definitions.erase("$zone/z1");
  CHECK(copy.commit() > 99);
  copy.rows.start(copy.read(), false);
  copy.definitions.put("$user/ann", "{}");
  CHECK(copy.commit() == 1);
  copy.definitions.erase("$zone/z2");
  CHECK(copy.commit() == 1);
  CHECK(copy.commit() == 0);
}

TEST_CASE("the stored definitions are written again after a failed commit") {
  StoredCopy copy;
  copy.rows.start(copy.read(), true);
  copy.commit();
  CHECK(copy.read().is_stored);
  copy.definitions = {{"$user/ann", "{}"}, {"$user/bob", "{}"}};
  copy.commit();

  copy.definitions.erase("$user/ann");
  CHECK(copy.rows.update(copy.definitions).count() == 1);
  copy.rows.on_commit_failed();
  copy.commit();
  CHECK_FALSE(copy.rows.must_rewrite());
}

}  // namespace
}  // namespace naru::broker::definition_rows_test
