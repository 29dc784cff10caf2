#include "broker/session/context/filter_list.hpp"

#include <cstring>

namespace naru::broker {

// A value is the options, and the subscription id where there is one.
FilterView FilterList::view_of(const PackedMap::Row& row) {
  std::uint32_t id = 0;
  if (row.value.size() > 1) std::memcpy(&id, row.value.data() + 1, sizeof id);
  return {row.text, static_cast<std::uint8_t>(row.value[0]), id};
}

bool FilterList::put(const FilterView& row) {
  char value[1 + sizeof row.subscription_id] = {static_cast<char>(row.options)};
  std::memcpy(value + 1, &row.subscription_id, sizeof row.subscription_id);
  return map_.put(PackedMap::Key{row.filter}, {value, row.subscription_id != 0 ? sizeof value : 1});
}

std::vector<storage::FilterRow> FilterList::rows() const {
  std::vector<storage::FilterRow> all;
  all.reserve(size());
  for (const FilterView& each : *this) all.push_back(each.row());
  return all;
}

}  // namespace naru::broker
