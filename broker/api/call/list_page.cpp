// broker/api/call/list_page.cpp
#include "broker/api/call/list_page.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/calls/page_budget.hpp"

namespace naru::broker {

Json ListPage::merge(const std::vector<Json>& parts) const {
  using Entry = std::pair<Bytes, const Json*>;
  std::vector<Entry> sorted;
  const Bytes* next = nullptr;
  for (const Json& part : parts) {
    for (const Json& each : part.at(list)) sorted.emplace_back(cursor_of(each), &each);
    const auto* const end = part.at("next").get_ptr<const Bytes*>();
    if (end != nullptr && (next == nullptr || is_before(*end, *next))) next = end;
  }
  std::ranges::stable_sort(sorted, is_before, &Entry::first);
  Json entries = Json::array();
  PageBudget budget;
  std::size_t cursors = 0;
  const Bytes* last = nullptr;
  for (const auto& [cursor, entry] : sorted) {
    if (next != nullptr && is_before(*next, cursor)) break;
    if ((last == nullptr || cursor != *last) && (cursors++ == limit || budget.is_spent())) {
      next = last;
      break;
    }
    entries.push_back(*entry);
    if (bytes_of != nullptr) budget.add_entry(bytes_of(*entry));
    last = &cursor;
  }
  return {{list, std::move(entries)}, {"next", next != nullptr ? Json(*next) : Json{}}};
}

Json add_up(const std::vector<Json>& parts, const char* list,
            std::initializer_list<const char*> counts) {
  Json merged = parts.front();
  Json& all = merged.at(list);
  for (std::size_t i = 1; i < parts.size(); ++i) {
    for (const Json& each : parts[i].at(list)) {
      const auto same = std::ranges::find_if(
          all, [&](const Json& known) { return known.at("name") == each.at("name"); });
      if (same == all.end()) {
        all.push_back(each);
        continue;
      }
      for (const char* const count : counts) {
        (*same)[count] = same->at(count).get<std::uint64_t>() + each.at(count).get<std::uint64_t>();
      }
    }
  }
  return merged;
}

}  // namespace naru::broker
