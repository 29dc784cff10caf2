// tools/naru/cli/pages.hpp
//
// Collects what the broker tells in pages: {"NAME": [...], "next": "..."} until there is no next.
//
// Edge: asks the broker. Lives on the one thread of naru.
// Bounded by: the limit of elements; without one, by what the broker has.
#pragma once

#include <cstdint>
#include <string>

#include "tools/naru/cli/control_client.hpp"

namespace naru::tools {

inline constexpr std::uint64_t no_limit = ~std::uint64_t{0};

struct PagedRequest {
  const char* method = "GET";
  std::string path;  // Ends with '?', or with "&" behind other parameters.
  std::string name;  // Of the list in the answer.
  std::uint64_t limit = no_limit;
  std::uint64_t page_max = 1'000;  // The route's maximum of `limit`.
};

void print_warnings(const Json& answer);  // Its member `warnings`, on stderr.
Result<Json> collect_pages(ControlClient& broker, const PagedRequest& request);

// --json prints the list; else the columns, a title and the path of a member each.
struct Column {
  const char* title;
  const char* path;
  // Returns the cell. If null, a boolean is shown as yes or no, and a time in ISO 8601.
  std::string (*format)(const Json& element, std::string_view path) = nullptr;
};
// Returns the member as a time in ISO 8601, or "-" if it is not a number.
std::string time_cell(const Json& element, std::string_view path);
void print_list(const Json& list, const std::vector<Column>& columns, bool json);
// Collects the pages and prints them as one list. Prints no list if a request fails.
Outcome print_pages(ControlClient& broker, const PagedRequest& request,
                    const std::vector<Column>& columns, bool json);
// Prints the list `name` of an answer without pages, or returns the answer's error.
Outcome print_list_in(const Result<Json>& answer, const char* name,
                      const std::vector<Column>& columns, bool json);

}  // namespace naru::tools
