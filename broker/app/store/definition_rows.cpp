// broker/app/store/definition_rows.cpp
#include "broker/app/store/definition_rows.hpp"

#include "storage/tables/meta.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

void DefinitionRows::start(const storage::StoredDefinitions& stored, bool must_mark) {
  written_ = stored.definitions;
  has_own_rows_ = stored.has_own_rows;
  must_rewrite_ = must_mark && !stored.is_stored;
}

storage::Batch DefinitionRows::update(const storage::Definitions& definitions) {
  using storage::Family;
  storage::Batch batch;
  const auto write = [&batch](const Bytes& key, const Bytes* json) {
    const Bytes row = Bytes{storage::definition_row_prefix} + key;
    json != nullptr ? batch.put(Family::meta, row, *json) : batch.erase(Family::meta, row);
  };
  definitions.each_change_since(std::exchange(written_, definitions), write);
  const bool must_rewrite = must_rewrite_.exchange(false);
  if (!must_rewrite && (batch.empty() || has_own_rows_)) return batch;

  batch.clear();
  has_own_rows_ = true;
  batch.erase_range(Family::meta, storage::definition_row_prefix, storage::definition_rows_end);
  definitions.each_change_since({}, write);
  batch.put(Family::meta, storage::definitions_key,
            storage::encode_row(storage::DefinitionsRow{true, {}}));
  return batch;
}

}  // namespace naru::broker
