// broker/mqtt/routing/filter_table.hpp
//
// FilterTable finds the rows of a filter by its very text. Most filters have one row, which lies
// beside the text. There are many small maps, chosen by the hash: only one of them grows at a time,
// so that none of a million filters waits for all of them to move.
//
// Sans-IO. Lives on one thread; not thread-safe. A member of FilterIndex. Bounded by part_bytes_max
// in each part: has_room() says so. A filter with one row takes about 30 bytes more than its text.
#pragma once

#include <array>
#include <cstring>
#include <deque>

#include "broker/mqtt/routing/route_set.hpp"
#include "storage/base/packed_map.hpp"

namespace naru::broker {

class FilterTable {
 public:
  static constexpr std::size_t parts = 256;
  static constexpr std::size_t part_bytes_max = 8u << 20;  // Which take milliseconds to move.
  using Key = PackedMap::Key;

  bool contains(const Key& filter) const { return part_of(filter).find(filter).has_value(); }
  bool has_room(const Key& filter) const {
    return filter.text.size() <= PackedMap::text_bytes_max &&
           part_of(filter).bytes() < part_bytes_max;
  }
  // As in RouteSet. REQUIRES of put(): contains(filter) or has_room(filter).
  bool put(const Key& filter, const Route& route);
  bool take(const Key& filter, const Route& owner);

  // visit(text, rows), both for the time of the call; not for a filter that is not there.
  template <class Visitor>
  void find(const Key& filter, Visitor&& visit) const {
    if (const auto row = part_of(filter).find(filter)) show(*row, visit);
  }
  template <class Visitor>
  void each_in(std::size_t part, Visitor&& visit) const {
    for (const PackedMap::Row row : parts_[part]) show(row, visit);
  }

 private:
  // A value of the maps is the one Route, or the number of a set of several.
  using SetNumber = std::uint32_t;
  static bool has_one(const PackedMap::Row& row) { return row.value.size() == sizeof(Route); }
  template <class Value>
  static Value value_of(const PackedMap::Row& row) {
    Value value;
    std::memcpy(&value, row.value.data(), sizeof value);
    return value;
  }
  template <class Value>
  bool set_value(const Key& filter, const Value& value) {
    return part_of(filter).put(filter, {reinterpret_cast<const char*>(&value), sizeof value});
  }
  template <class Visitor>
  void show(const PackedMap::Row& row, Visitor& visit) const {
    if (!has_one(row)) return visit(row.text, sets_[value_of<SetNumber>(row)].rows());
    const auto one = value_of<Route>(row);
    visit(row.text, std::span{&one, 1});
  }
  PackedMap& part_of(const Key& filter) { return parts_[filter.hash % parts]; }
  const PackedMap& part_of(const Key& filter) const { return parts_[filter.hash % parts]; }
  SetNumber empty_set();

  std::array<PackedMap, parts> parts_;
  std::deque<RouteSet> sets_;
  std::vector<SetNumber> unused_;  // Of sets_; they are empty.
};

}  // namespace naru::broker
