#include "broker/app/watch/resource_watch.hpp"

namespace naru::broker {

void ResourceWatch::check_disk() {
  const std::lock_guard lock{mutex_};
  if (disk_.look()) notify_shards();
}

void ResourceWatch::check_disk_for_less() {
  const std::lock_guard lock{mutex_};
  if (disk_.look_for_less()) notify_shards();
}

void ResourceWatch::check_memory() {
  const std::lock_guard lock{mutex_};
  const bool has_changed = memory_.look();
  limiter_.set_full_memory(memory_.is_full(), memory_.limit());
  if (has_changed) notify_shards();
}

NodeUsage ResourceWatch::usage() const {
  NodeUsage usage;
  usage.disk_percent = static_cast<std::uint64_t>(disk_.percent());
  usage.memory_bytes = memory_.used();
  usage.connections = static_cast<std::uint64_t>(limiter_.open());
  meter_.add_to(usage);
  return usage;
}

void ResourceWatch::notify_shards() {
  post_to_all(shards_, [space = disk_.room(), is_low = memory_.is_high()](ShardCore& core) {
    core.set_room(space, is_low);
  });
}

}  // namespace naru::broker
