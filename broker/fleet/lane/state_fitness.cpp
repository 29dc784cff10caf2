// broker/fleet/lane/state_fitness.cpp
#include "broker/fleet/lane/state_fitness.hpp"

#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr StoreMillis clock_log_interval = 600'000;
constexpr std::size_t clocks_logged_max = 100;

}  // namespace

bool StateFitness::is_all_fit(const LaneState& lane, const DeviceSlot& slot, BytesView device,
                              WallMillis at) const {
  const Bytes* const row = DeviceRows::latest(lane, slot, {DeviceRowKind::unfit_values, device});
  UnfitValues values;
  return row == nullptr ||
         (storage::decode_row(*row, values) && values.paths.empty() && at >= values.before);
}

void StateFitness::load(const LaneState& lane, BytesView device, StateSection& reported) const {
  const Bytes* const row = rows_.latest(lane, {DeviceRowKind::unfit_values, device});
  UnfitValues values;
  if (row == nullptr || storage::decode_row(*row, values)) reported.set_unfit(values);
}

void StateFitness::store(LaneState& lane, BytesView device, const StateSection& reported,
                         UnitDraft& unit) {
  const UnfitValues values = reported.unfit();
  Bytes row = values.paths.empty() && values.before == 0 ? Bytes{} : storage::encode_row(values);
  const DeviceRowName name{DeviceRowKind::unfit_values, device};
  const Bytes* const stored = rows_.latest(lane, name);
  if (stored == nullptr ? row.empty() : row == *stored) return;
  rows_.put(lane, name, std::move(row), unit);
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
