// broker/api/call/list_page.hpp
//
// ListPage joins the pages of shards or nodes to one page: {"LIST": [...], "next": CURSOR or null}.
// Entries are sorted by their cursor, and those with the same cursor stay together.
//
// No IO. Any thread. Bounded by the parts.
#pragma once

#include <functional>
#include <initializer_list>

#include "broker/net/http/json_text.hpp"

namespace naru::broker {

struct ListPage {
  const char* list = nullptr;
  // Returns the `after` of the page that would follow this entry.
  std::function<Bytes(const Json&)> cursor_of;
  std::size_t limit = SIZE_MAX;  // Of cursors.
  std::function<bool(BytesView, BytesView)> is_before = std::less{};
  std::size_t (*bytes_of)(const Json&) = nullptr;  // If set, a PageBudget also ends the page.

  // The page ends at the earliest `next` of a part, because that part has more entries after it.
  Json merge(const std::vector<Json>& parts) const;
};

// Joins lists without pages, whose entries have a `name`, and adds up these fields of each name.
Json add_up(const std::vector<Json>& parts, const char* list,
            std::initializer_list<const char*> counts);

}  // namespace naru::broker
