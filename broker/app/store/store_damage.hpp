// broker/app/store/store_damage.hpp
//
// StoreDamage logs the read errors of a node's store, and remembers where they have occurred. A
// place counts as damaged once a second read of it has failed, and until one succeeds.
//
// Any thread. Owned by NodeStore. It keeps one place for each lane of the streams, one for each
// other family, and one for compactions.
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "storage/base/clock.hpp"
#include "storage/kv/rocks_kv.hpp"

namespace naru::broker {

class StoreDamage {
 public:
  void report(const storage::ReadError& error);
  // For damage that was found in a copy of the files, which names no place in this store.
  void request_search() { wants_search_ = true; }
  // Returns true once after such a request.
  bool take_search_request() { return wants_search_.exchange(false); }
  bool empty() const;
  // Reads each place again. A compaction's error ends when it has not recurred for two minutes.
  void check(const storage::KvStore& store);

  std::vector<storage::ReadError> confirmed() const;
  // Returns a sentence that names the first few places, or an empty string.
  std::string problem() const;
  // The number of places that have ever had an error, including those that are readable again.
  std::uint64_t count() const;

 private:
  struct Place {
    storage::ReadError error;
    Instant reported_at;
    bool is_confirmed = false;
  };
  using Name = std::pair<std::optional<storage::Family>, Bytes>;  // With the prefix of its lane.

  mutable std::mutex mutex_;
  std::map<Name, Place> places_;
  std::uint64_t count_ = 0;
  std::atomic<bool> wants_search_{false};
};

}  // namespace naru::broker
