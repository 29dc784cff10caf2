// broker/app/store/store_verifier.hpp
//
// StoreVerifier slowly reads every row of the store, so that its checksums reveal damage while good
// copies exist. It also has StoreDamage check the known places.
//
// It writes nothing, not even its position. The first pass begins at a random lane, so a node that
// restarts often still covers all of them.
//
// Used on the housekeeper's thread. The store must outlive it.
#pragma once

#include <deque>

#include "broker/app/store/background_job.hpp"
#include "broker/app/store/node_store.hpp"

namespace naru::broker {

class StoreVerifier {
 public:
  // A pass begins once in each `interval`. A fast one begins when a compaction or a backup has
  // met damage, also with an interval of 0.
  StoreVerifier(const Clock& clock, NodeStore& store, Millis interval);

  // Call once a second.
  void tick();

 private:
  struct Range {
    storage::Family family;
    Bytes from, to;
  };
  void begin_pass(Millis duration);
  void read_step();

  const Clock& clock_;
  NodeStore& store_;
  const Millis interval_;
  Instant next_pass_;
  bool has_searched_ = false;  // Set once a pass has looked for the current error of a compaction.
  std::deque<Range> unread_;   // Of the pass in progress.
  std::uint64_t step_bytes_ = 0;
  BackgroundJob job_;
};

}  // namespace naru::broker
