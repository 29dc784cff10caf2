// broker/session/context/filter_list.hpp
//
// FilterList is what one client subscribes to, each filter once.
//
// Sans-IO. Lives on one shard. Owned by a connection or a session, which does not move.
// Bounded by: max_client_subscriptions. A filter of 20 characters takes 25 bytes, and among many
// its place in the index, 6 to 11.
#pragma once

#include <cstdint>
#include <iterator>
#include <vector>

#include "storage/base/packed_map.hpp"
#include "storage/tables/session_records.hpp"

namespace naru::broker {

// One subscription, where it lies: valid until its list changes.
struct FilterView {
  BytesView filter;
  std::uint8_t options = 0;  // As in SUBSCRIBE.
  std::uint32_t subscription_id = 0;

  FilterView() = default;
  FilterView(BytesView text, std::uint8_t bits, std::uint32_t id)
      : filter(text), options(bits), subscription_id(id) {}
  FilterView(const storage::FilterRow& row)  // NOLINT(google-explicit-constructor): a view of it.
      : FilterView(row.filter, row.options, row.subscription_id) {}
  storage::FilterRow row() const { return {Bytes{filter}, options, subscription_id}; }
};

class FilterList {
 public:
  class Iterator {
   public:
    using value_type = FilterView;
    using difference_type = std::ptrdiff_t;

    Iterator() = default;
    explicit Iterator(PackedMap::Iterator at) : at_(at) {}
    FilterView operator*() const { return view_of(*at_); }
    Iterator& operator++() { return ++at_, *this; }
    Iterator operator++(int) {
      const Iterator before = *this;
      ++*this;
      return before;
    }
    bool operator==(const Iterator& other) const = default;

   private:
    PackedMap::Iterator at_;
  };

  // All of them, in no order that means anything.
  Iterator begin() const { return Iterator{map_.begin()}; }
  Iterator end() const { return Iterator{map_.end()}; }
  std::size_t size() const { return map_.size(); }
  bool contains(BytesView filter) const { return map_.find(PackedMap::Key{filter}).has_value(); }
  // REQUIRES: contains(filter).
  FilterView at(BytesView filter) const { return view_of(*map_.find(PackedMap::Key{filter})); }
  std::vector<storage::FilterRow> rows() const;

  // Adds it, or replaces the one with its filter. True: it is new.
  bool put(const FilterView& row);
  // Says whether it was there.
  bool erase(BytesView filter) { return map_.erase(PackedMap::Key{filter}); }
  void clear() { map_.clear(); }

 private:
  static FilterView view_of(const PackedMap::Row& row);

  PackedMap map_;
};

}  // namespace naru::broker
