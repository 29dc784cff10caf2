// broker/app/watch/resource_watch.hpp
//
// ResourceWatch measures disk space and memory, and reports each change of state to the shards,
// which then refuse or accept new work.
//
// Any thread. Owned by Node.
#pragma once

#include <mutex>

#include "broker/app/access/connection_door.hpp"
#include "broker/app/store/disk_watch.hpp"
#include "broker/app/store/memory_watch.hpp"
#include "broker/app/watch/disk_outlook.hpp"
#include "broker/app/watch/disk_relief.hpp"
#include "broker/app/watch/usage_meter.hpp"
#include "broker/shard/loop/shards.hpp"

namespace naru::broker {

class ResourceWatch {
 public:
  ResourceWatch(const Config& config, const Shards& shards, ConnectionDoor& limiter)
      : shards_(shards),
        limiter_(limiter),
        disk_(config),
        outlook_(config, disk_),
        relief_(disk_, outlook_),
        memory_(config.memory_limit) {}

  void check_disk();
  // Notices only that there is less space, so calling it after every commit cannot cause flapping.
  void check_disk_for_less();
  void check_memory();
  UsageMeter& meter() { return meter_; }
  NodeUsage usage() const;

  const DiskWatch& disk() const { return disk_; }
  DiskOutlook& outlook() { return outlook_; }
  const DiskOutlook& outlook() const { return outlook_; }
  DiskRelief& relief() { return relief_; }
  const DiskRelief& relief() const { return relief_; }
  const MemoryWatch& memory() const { return memory_; }

 private:
  void notify_shards();

  const Shards& shards_;
  ConnectionDoor& limiter_;
  std::mutex mutex_;  // Held while notifying, so that the shards get the changes in order.
  DiskWatch disk_;
  DiskOutlook outlook_;
  DiskRelief relief_;
  MemoryWatch memory_;
  UsageMeter meter_;
};

}  // namespace naru::broker
