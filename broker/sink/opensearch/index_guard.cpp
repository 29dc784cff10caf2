// broker/sink/opensearch/index_guard.cpp
#include "broker/sink/opensearch/index_guard.hpp"

#include <utility>

#include "storage/base/log.hpp"

namespace naru::broker {

bool IndexGuard::exists(BytesView index) const {
  const std::lock_guard lock{mutex_};
  return usage_.indices.contains(field_id(0, index));
}

bool IndexGuard::needs_load(Instant now) const {
  const std::lock_guard lock{mutex_};
  return now >= load_at_;
}

void IndexGuard::load(Result<ShardUsage> usage, Instant now) {
  constexpr Seconds load_interval{10}, refused_interval{600}, renew_interval{86'400};
  constexpr int misses_max = 30;  // Creating the indices of one batch can take minutes.
  const std::lock_guard lock{mutex_};
  if (!usage && usage.error().code == Errc::io) {
    // Without any usage the next batch asks again, or the backlog of an outage would pass
    // unchecked.
    if (usage_.shards_max != 0) load_at_ = now + load_interval;
    return;
  }
  load_at_ = now + (usage ? load_interval : refused_interval);
  usage_ = usage ? std::move(*usage) : ShardUsage{};
  has_warned_ = false;
  shares_.on_load([this](FieldId index) { return usage_.indices.contains(index); }, misses_max);
  if (now < renew_at_) return;
  // A device can name an index for each day, while the operator deletes the old ones.
  shares_.renew();
  renew_at_ = now + renew_interval;
}

bool IndexGuard::admit(NewIndex index, std::uint64_t key_hash) {
  const std::lock_guard lock{mutex_};
  const FieldId id = field_id(0, index.name);
  if (usage_.indices.contains(id)) return true;
  const std::size_t size = usage_.shards_per_index;
  const bool is_exempt =
      index.name == index.overflow || usage_.indices.contains(field_id(0, index.previous));
  if (shares_.claim(id, key_hash, {usage_.shards / size, usage_.shards_max / size}, is_exempt)) {
    return true;
  }
  if (!std::exchange(has_warned_, true)) {
    log(Severity::warning, "sink_share_exceeded",
        {{"sink", sink_}, {"name", index.name}, {"to", index.overflow}});
  }
  return false;
}

}  // namespace naru::broker
