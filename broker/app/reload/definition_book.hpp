// broker/app/reload/definition_book.hpp
//
// DefinitionBook has the definitions that a node has applied, the configuration that results from
// them and the file, and the problems of those that the node cannot load. It does work only for the
// records that have changed. Reloader puts the results in force.
//
// No IO. One call at a time, but problems() on any thread. Owned by Reloader.
#pragma once

#include <mutex>
#include <set>

#include "broker/config/definition_set.hpp"

namespace naru::broker {

class DefinitionBook {
 public:
  // The definitions together with one version of the file.
  struct Merged {
    DefinitionSet definitions;
    Config config;
    DefinitionConflicts conflicts;
  };
  struct Changes {
    bool has_zones = false;
    bool has_config = false;  // Set if merged().config was made again.
  };

  // Merges the definitions with a new version of the file, and changes nothing. Tries again to load
  // the definitions that have failed.
  Merged merge_with(const Config& file) const;
  void use(Merged merged);
  // Takes the definitions among the records. `file` is that of the last use().
  Changes use_records(const storage::Definitions& records, const Config& file);
  // Returns why a stream, rule, sink, alert, trip or zone cannot be set, or be deleted if `json` is
  // empty.
  Result<void> check(BytesView kind, const Bytes& name, BytesView json, const Config& file) const;

  const Merged& merged() const { return merged_; }
  // The records that a node stores for its next start.
  const storage::Definitions& stored() const { return stored_; }

  // Makes the current problems visible, together with those of users and ACL entries.
  void publish_problems(storage::Definitions of_access);
  // Returns a sentence for each definition that does not work on this node, by KIND/NAME.
  storage::Definitions problems() const;

 private:
  storage::Definitions records_, stored_;
  Merged merged_;
  std::set<Bytes> named_zones_;  // Only a change of one of these can alter `merged_.config`.
  storage::Definitions token_problems_;
  mutable std::mutex mutex_;  // Guards `problems_`.
  storage::Definitions problems_;
};

}  // namespace naru::broker
