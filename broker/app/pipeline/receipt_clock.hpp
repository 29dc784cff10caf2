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
#include "broker/mqtt/bridge_receipt.hpp"

namespace naru::broker {

struct RunStart {
  std::uint32_t incarnation = 0;
  StoreMillis store_time = 0;
  StoreMillis downtime = 0;  // The certain part of the downtime before it.
};

// Returns the latest runs, up to this one. Call it once in each run: it reads and replaces the file
// `boot` in the data directory, which has the boot, the wall time at which it began, and the runs.
std::vector<RunStart> record_run(const Config& config, const NodeStore& store);

class ReceiptClock {
 public:
  ReceiptClock(const NodeClock& clock, const NodeStore& store, std::vector<RunStart> runs)
      : clock_(&clock), store_(&store), runs_(std::move(runs)), all_(store.clock) {}

  std::uint64_t operator()(const mqtt::BridgeReceipt& receipt) {
    const StoreMillis now = clock_->store_now();
    const WallMillis wall = clock_->wall(), received_at = receipt.received_at;
    if (receipt.is_of_earlier_run) return age_from_earlier_run(receipt, now);
    if (note_wall(all_, now, wall)) {  // The housekeeper has stored when that happened.
      if (const auto stored = storage::read_clock(*store_->kv)) all_ = *stored;
      note_wall(all_, now, wall);
    }
    if (received_at >= all_.settings.back().wall && received_at <= wall) return wall - received_at;
    return now - latest_store_time(all_, received_at, now);
  }

 private:
  std::uint64_t age_from_earlier_run(const mqtt::BridgeReceipt& receipt, StoreMillis now) const;

  const NodeClock* clock_;
  const NodeStore* store_;
  std::vector<RunStart> runs_;
  storage::ClockRow all_;
};

}  // namespace naru::broker
