// broker/app/watch/disk_relief.hpp
//
// DiskRelief makes room on a disk before it is full, by the order of give_way.hpp, and tells the
// operator beforehand what will be deleted.
//
// A round asks the lanes what can give way, waits until the store has returned the space of all
// earlier deletions, and only then decides. So it deletes nothing for space that is free already.
//
// tick() and is_short() run on the housekeeper's thread; the rest on any thread. Owned by
// ResourceWatch.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <future>
#include <mutex>

#include "broker/app/watch/disk_outlook.hpp"
#include "broker/shard/retention/lane_yield.hpp"

namespace naru::broker {

class DiskRelief {
 public:
  DiskRelief(const DiskWatch& disk, const DiskOutlook& outlook) : disk_(disk), outlook_(outlook) {}

  struct Round {
    boost::asio::io_context& context;  // Of shard 0.
    Control& control;
    const std::vector<StreamRetention>& streams;
    Instant freed_through;  // The space of what was deleted before this time has been returned.
    StoreMillis store_now = 0;
  };
  // Call once a second.
  void tick(const Round& round);
  // Returns true while the store should return space at any cost.
  bool is_short() const { return is_short_ || !disk_.room().streams; }

  std::vector<std::string> warnings() const;
  std::uint64_t ended_sessions() const { return ended_sessions_; }

 private:
  void judge(const Round& round);
  void ask_when_due(const Round& round);
  void set_steps(std::string steps);

  const SystemClock clock_;
  const DiskWatch& disk_;
  const DiskOutlook& outlook_;
  std::future<DiskYield> asked_;
  std::future<std::vector<Bytes>> ordered_;
  std::optional<DiskYield> yield_;  // Cleared by an order, and while the disk has much room.
  Instant answered_at_{}, resumes_at_{};
  bool is_short_ = false;  // Set while the last decision has something to delete.
  std::atomic<std::uint64_t> ended_sessions_{0};
  mutable std::mutex mutex_;
  std::string steps_;  // What will give way soon. Guarded by mutex_.
};

}  // namespace naru::broker
