// broker/fleet/lane/state_fitness.cpp
#include "broker/fleet/lane/state_fitness.hpp"

#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr StoreMillis clock_log_interval = 600'000;
constexpr std::size_t clocks_logged_max = 100;

}  // namespace

const Bytes* StateFitness::or_unstored(const Bytes* row, BytesView device) const {
  if (row != nullptr || unstored_.empty()) return row;
  const auto found = unstored_.find(device);
  return found == unstored_.end() ? nullptr : &found->second;
}

bool StateFitness::is_all_fit(const LaneState& lane, const DeviceSlot& slot, BytesView device,
                              WallMillis at) const {
  const Bytes* const row =
      or_unstored(DeviceRows::latest(lane, slot, {DeviceRowKind::unfit_values, device}), device);
  UnfitValues values;
  return row == nullptr ||
         (storage::decode_row(*row, values) && values.paths.empty() && at >= values.before);
}

void StateFitness::load(const LaneState& lane, BytesView device, StateSection& reported) const {
  const Bytes* const row =
      or_unstored(rows_.latest(lane, {DeviceRowKind::unfit_values, device}), device);
  UnfitValues values;
  if (row == nullptr || storage::decode_row(*row, values)) reported.set_unfit(values);
}

void StateFitness::store(LaneState& lane, BytesView device, const StateSection& reported,
                         UnitDraft& unit) {
  const UnfitValues values = reported.unfit();
  Bytes row = values.paths.empty() && values.before == 0 ? Bytes{} : storage::encode_row(values);
  const DeviceRowName name{DeviceRowKind::unfit_values, device};
  const Bytes* const stored = rows_.latest(lane, name);
  if (!unstored_.empty()) unstored_.erase(Bytes{device});
  if (stored == nullptr ? row.empty() : row == *stored) return;
  // A stored row shows that the version has risen, even if this node has not learned that yet.
  if (stored != nullptr || context_.settings.cluster.supports(feature::unfit_values)) {
    rows_.put(lane, name, std::move(row), unit);
  } else {
    unstored_[Bytes{device}] = std::move(row);
  }
}

void StateFitness::store_deferred() {
  if (unstored_.empty() || !context_.room.sessions ||
      !context_.settings.cluster.supports(feature::unfit_values))
    return;
  erase_if(unstored_, [this](const auto& each) {
    const LaneId id = cluster::lane_of(each.first);
    if (!context_.decides(id)) return false;
    LaneState& lane = context_.led(id);
    const DeviceRowName name{DeviceRowKind::unfit_values, each.first};
    if (rows_.latest(lane, name) != nullptr) return true;
    UnitDraft unit{context_.units};
    rows_.put(lane, name, each.second, unit);
    unit.submit(true);
    return true;
  });
}

void StateFitness::note_clock(BytesView device, const Evidence& evidence) {
  if (evidence.source != TimeSource::clock_ahead) return;
  ++context_.counters.future_reports;
  if (context_.store_now >= noted_until_) {
    noted_until_ = context_.store_now + clock_log_interval;
    noted_.clear();
    unlogged_.clear();
  }
  if (noted_.size() < clocks_logged_max && noted_.emplace(device).second)
    unlogged_.emplace_back(device);
  NARU_INVARIANT(unlogged_.size() <= noted_.size());
}

}  // namespace naru::broker
