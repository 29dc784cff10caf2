// broker/calls/page_budget.hpp
//
// PageBudget ends a page of a list by its size. Add entries until it is spent, so that a page has
// at least one entry and still fits into a response that one node forwards to another.
//
// No IO. A value.
#pragma once

#include <cstddef>

namespace naru::broker {

class PageBudget {
 public:
  PageBudget() = default;
  explicit PageBudget(std::size_t bytes) : limit_(bytes) {}

  // `bytes` is the size of those fields of an entry whose size a client chooses.
  void add_entry(std::size_t bytes) { used_ += bytes + fixed_field_bytes; }
  bool is_spent() const { return used_ >= limit_; }

 private:
  static constexpr std::size_t fixed_field_bytes = 128;

  std::size_t limit_ = std::size_t{1} << 20;
  std::size_t used_ = 0;
};

}  // namespace naru::broker
