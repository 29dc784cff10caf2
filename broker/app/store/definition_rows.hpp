// broker/app/store/definition_rows.hpp
//
// DefinitionRows decides what a node writes to keep its stored copy of the definitions current: one
// row for each changed definition. The first change also replaces the single row of an old store.
//
// No IO. One call of update() at a time; its batches must be committed in order. Owned by Reloader.
#pragma once

#include <atomic>

#include "storage/kv/batch.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

class DefinitionRows {
 public:
  // If `must_mark` is set and the store has no copy, even an empty copy is written.
  void start(const storage::StoredDefinitions& stored, bool must_mark);
  // Returns the changes that make the stored copy equal to `definitions`. They may be empty.
  storage::Batch update(const storage::Definitions& definitions);

  // Call it when a batch could not be committed. Any thread.
  void on_commit_failed() { must_rewrite_ = true; }
  bool must_rewrite() const { return must_rewrite_; }

 private:
  storage::Definitions written_;
  bool has_own_rows_ = false;  // Set once the single row is stored, and has no entries.
  // Set while the store may differ from `written_`. The next update() writes everything.
  std::atomic<bool> must_rewrite_{false};
};

}  // namespace naru::broker
