// broker/app/watch/disk_outlook.hpp
//
// DiskOutlook tells the operator that a disk is filling or full, and what fills it.
//
// tick() runs on the housekeeper's thread; the rest on any thread. Owned by ResourceWatch.
#pragma once

#include <boost/asio/io_context.hpp>
#include <future>
#include <mutex>

#include "broker/app/store/disk_forecast.hpp"
#include "broker/app/store/disk_watch.hpp"
#include "broker/services/streams/disk_users.hpp"

namespace naru::broker {

class DiskOutlook {
 public:
  DiskOutlook(const Config& config, const DiskWatch& disk)
      : store_directory_(config.persistence_location + "/store"), disk_(disk) {}

  // Call once a second. `context` is that of shard 0.
  void tick(boost::asio::io_context& context, Control& control, bool is_replicated, Instant now);

  std::optional<Seconds> time_left() const;
  // Returns the store's size, or 0 while a backup shares its files, so that they would stay.
  std::uint64_t freeable_bytes() const;
  // Each returns an empty string if there is none. `is_covered` is set if this node leads no lanes
  // of a replicated cluster, so that its disk makes no lane reject data.
  std::string warning() const;
  std::string problem(bool is_covered) const;
  std::string describe_users() const;  // Continues a sentence about the disk.

 private:
  void take_survey(DiskUsers users, Instant now);

  const std::string store_directory_;
  const DiskWatch& disk_;
  std::future<DiskUsers> survey_;
  Instant survey_due_{};
  mutable std::mutex mutex_;  // Guards the rest.
  DiskForecast forecast_;
  DiskUsers users_;
  std::uint64_t store_bytes_ = 0;
  bool is_linked_ = false;
  std::int64_t live_bytes_ = 0;  // See DiskForecast::Usage.
};

}  // namespace naru::broker
