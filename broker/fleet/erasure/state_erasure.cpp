// broker/fleet/erasure/state_erasure.cpp
#include "broker/fleet/erasure/state_erasure.hpp"

#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

bool has_leaf_at(const StateLeaves& leaves, const Bytes& path) {
  return std::ranges::binary_search(leaves, path, {}, &StateLeaf::path);
}

Bytes dotted_leaf_name(BytesView section, Bytes path) {
  path.pop_back();
  std::ranges::replace(path, '\0', '.');
  return Bytes{section}.append(".").append(path);
}

}  // namespace

bool erase_state_values(DeviceState& state, const ErasedTimes& times, ErasureReport& report) {
  const StateLeaves delta = state.desired.missing_from(state.reported);
  std::size_t removed = 0;
  const auto erase_from = [&](StateSection& section, BytesView name, const auto& must_stay) {
    const StateLeaves leaves = section.leaves();
    for (const StateLeaf& leaf : leaves) {
      if (!times.contains(leaf.at)) continue;
      if (must_stay(leaf.path)) {
        report.name(ErasureItem::left_state_values, dotted_leaf_name(name, leaf.path));
      } else {
        section.merge({{leaf.path, {}}}, leaf.at, StateSection::Order::always_wins);
        ++removed;
      }
    }
  };
  erase_from(state.desired, "desired", [&](const Bytes& path) { return has_leaf_at(delta, path); });
  erase_from(state.reported, "reported", [&](const Bytes& path) {
    return has_leaf_at(state.desired.leaves(), path) && !has_leaf_at(delta, path);
  });
  NARU_INVARIANT(state.delta_json() == values_json(delta));
  report.count(ErasureItem::state_values, removed);
  return removed != 0;
}

}  // namespace naru::broker
