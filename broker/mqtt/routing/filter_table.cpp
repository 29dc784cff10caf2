#include "broker/mqtt/routing/filter_table.hpp"

namespace naru::broker {

FilterTable::SetNumber FilterTable::empty_set() {
  if (unused_.empty()) {
    sets_.emplace_back();
    return static_cast<SetNumber>(sets_.size() - 1);
  }
  const SetNumber number = unused_.back();
  unused_.pop_back();
  return number;
}

bool FilterTable::put(const Key& filter, const Route& route) {
  const auto row = part_of(filter).find(filter);
  if (row && !has_one(*row)) return sets_[value_of<SetNumber>(*row)].put(route);
  if (!row || value_of<Route>(*row).same_owner(route)) return set_value(filter, route);
  const SetNumber number = empty_set();
  sets_[number].put(value_of<Route>(*row));
  set_value(filter, number);
  return sets_[number].put(route);
}

bool FilterTable::take(const Key& filter, const Route& owner) {
  const auto row = part_of(filter).find(filter);
  if (!row) return false;
  if (has_one(*row))
    return value_of<Route>(*row).same_owner(owner) && part_of(filter).erase(filter);
  const auto number = value_of<SetNumber>(*row);
  RouteSet& set = sets_[number];
  if (!set.take(owner)) return false;
  if (set.rows().size() == 1) {
    set_value(filter, set.rows().front());
    set = {};
    unused_.push_back(number);
  }
  return true;
}

}  // namespace naru::broker
