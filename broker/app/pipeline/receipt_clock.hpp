// broker/app/pipeline/receipt_clock.hpp
//
// ReceiptClock finds the age of a queued message from the wall time of its receipt, although the
// wall clock may have been set since. Of a downtime that the store time lacks, it adds the part
// that is certain, so that no message is dated after those of the next run.
//
// Made by the thread that starts the node, and then used on one thread.
// The arguments must outlive it.
#pragma once

#include "broker/app/store/node_clock.hpp"
#include "broker/app/store/node_store.hpp"

namespace naru::broker {

// Returns that part. Call it once in each run: it reads and replaces the file `boot` in the data
// directory, which names the boot and the wall time at which it began.
StoreMillis certain_downtime(const Config& config, const NodeStore& store);

class ReceiptClock {
 public:
  ReceiptClock(const NodeClock& clock, const NodeStore& store, StoreMillis downtime)
      : clock_(&clock),
        store_(&store),
        downtime_(downtime),
        all_(store.clock),
        earlier_(store.clock) {
    std::erase_if(earlier_.settings,
                  [&](const auto& each) { return each.store >= store.store_base; });
  }

  std::uint64_t operator()(WallMillis received_at, bool is_of_earlier_run) {
    const StoreMillis now = clock_->store_now();
    const WallMillis wall = clock_->wall();
    if (is_of_earlier_run)
      return downtime_ + now - latest_store_time(earlier_, received_at, store_->store_base);
    if (note_wall(all_, now, wall)) {  // The housekeeper has stored when that happened.
      if (const auto stored = storage::read_clock(*store_->kv)) all_ = *stored;
      note_wall(all_, now, wall);
    }
    if (received_at >= all_.settings.back().wall && received_at <= wall) return wall - received_at;
    return now - latest_store_time(all_, received_at, now);
  }

 private:
  const NodeClock* clock_;
  const NodeStore* store_;
  StoreMillis downtime_;
  storage::ClockRow all_, earlier_;
};

}  // namespace naru::broker
