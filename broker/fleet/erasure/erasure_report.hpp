// broker/fleet/erasure/erasure_report.hpp
//
// ErasureReport counts what an erasure has erased, and names what it has found and left.
//
// No IO. A value. Its fields are sent between nodes. Bounded by names_max for each item.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Sent between nodes, so append only.
enum class ErasureItem : std::uint8_t {
  records,
  retained_messages,
  state_values,
  commands,
  command_results,
  open_alerts,
  open_trips,
  tags,

  left_retained_messages,
  left_undated_records,
  left_undated_results,
  left_unsearched_streams,
  left_state_values,
  left_commands,
  left_tags,
};

class ErasureReport {
 public:
  static constexpr std::size_t names_max = 100;

  struct Entry {
    ErasureItem item = ErasureItem::records;
    std::uint64_t count = 0;
    std::vector<Bytes> names{};  // Sorted, without repeats.

    template <class Archive>
    void fields(Archive& a) {
      a(item, count, names);
    }
  };

  void count(ErasureItem item, std::uint64_t number = 1) { entry(item).count += number; }
  // Counts one, and notes its topic, stream or other name.
  void name(ErasureItem item, BytesView text) {
    count(item);
    add_name(entry(item), text);
  }
  void add(const ErasureReport& other) {
    for (const Entry& each : other.entries_) {
      count(each.item, each.count);
      for (const Bytes& text : each.names) add_name(entry(each.item), text);
    }
  }
  Entry of(ErasureItem item) const {
    const auto found = std::ranges::find(entries_, item, &Entry::item);
    return found != entries_.end() ? *found : Entry{item};
  }

  template <class Archive>
  void fields(Archive& a) {
    a(entries_);
  }

 private:
  Entry& entry(ErasureItem item) {
    const auto found = std::ranges::find(entries_, item, &Entry::item);
    return found != entries_.end() ? *found : entries_.emplace_back(Entry{item});
  }
  static void add_name(Entry& to, BytesView text) {
    const auto next = std::lower_bound(to.names.begin(), to.names.end(), text);
    if (to.names.size() < names_max && (next == to.names.end() || *next != text))
      to.names.emplace(next, text);
  }

  std::vector<Entry> entries_;
};

}  // namespace naru::broker
