// broker/session/context/retained_search.hpp
//
// One bounded step of a search for the retained messages that match a subscriber's new filters.
//
// Pure functions; called on the shard that owns the index.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/mqtt/routing/retained_index.hpp"
#include "broker/session/hop/hop.hpp"

namespace naru::broker {

// The limits of one step.
struct RetainedStep {
  std::size_t messages = 0;       // Messages to return.
  std::uint64_t newest = 0;       // The index's newest version; the search ignores later ones.
  std::size_t topics = 0;         // Topics to visit.
  std::size_t bytes = 64u << 10;  // The step ends with the first message that exceeds this.
};

// Returns the next matches and the query that continues the search. The caller adds its shard.
hop::RetainedFound find_retained(const RetainedIndex& index, const hop::RetainedQuery& query,
                                 StoreMillis now, RetainedStep step);

// Removes from the query the filters for which `wanted` returns false.
template <class Wanted>
void keep_wanted(hop::RetainedQuery& query, const Wanted& wanted) {
  if (!query.filters.empty() && !wanted(query.filters.front())) query.after.clear();
  std::erase_if(query.filters, [&](const storage::FilterRow& row) { return !wanted(row); });
}

}  // namespace naru::broker
