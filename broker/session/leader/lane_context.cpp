#include "broker/session/leader/lane_context.hpp"

#include "cluster/lanes/lane_id.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {

LaneContext::LaneContext(const ShardSettings& shard_settings, ShardOutput& shard_output,
                         ShardCounters& shard_counters, RetainedWatch& watch)
    : settings(shard_settings),
      output(shard_output),
      counters(shard_counters),
      retained_watch(watch),
      lanes(cluster::lane_count),
      units(shard_settings, shard_output) {
  for (LaneId id = 0; id < cluster::lane_count; ++id) {
    if (settings.shard_of_lane(id) == settings.shard) begin_lane(id);
  }
}

// A move has a higher term than any that the log was written in before, and so has every start
// behind it.
cluster::LaneLog LaneContext::new_log(LaneId id) const {
  return {settings.incarnation + (terms.empty() ? 0u : terms[id] - 1), 0};
}

void LaneContext::begin_lane(LaneId id) {
  const bool has_pages = settings.planted != PlantedFault::hold_finished_work;
  lanes[id] = std::make_unique<LaneState>(id, has_pages ? settings.page_store : nullptr);
  lanes[id]->log() = new_log(id);
}

LaneState& LaneContext::led(LaneId id) {
  NARU_CHECK(id < lanes.size() && lanes[id]);
  return *lanes[id];
}

}  // namespace naru::broker
