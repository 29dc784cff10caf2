// broker/rules/order_doubts.hpp
//
// Finds the comparisons with <, <=, > or >= whose author may expect the order of versions, and gets
// another. The warnings of dry runs and the notices of definitions both use it.
//
// Sans-IO; pure. Any thread. `source` is the text from which `node` was parsed.
#pragma once

#include "broker/rules/expression.hpp"

namespace naru::broker {

// Returns a sentence if the text of this comparison is enough to doubt it, and otherwise nothing.
std::optional<Bytes> doubt_about_order(BytesView source, const Expression::Node& node);

// A comparison such as `tag('board') > 3.9`, which only the values of the tag can make doubtful.
struct TagOrder {
  Bytes key;
  Bytes decimal;  // As it was written.
  Bytes doubt;    // The sentence to report if is_doubtful_for() some device.

  // Returns true if numbers and versions order the two differently, and a final zero as in 3.10
  // suggests a version. Without that zero, 1.25 against 1.3 would cause a warning too.
  bool is_doubtful_for(BytesView tag) const;
};

// Returns nothing for any other node, and for one that doubt_about_order() reports.
std::optional<TagOrder> find_tag_order(BytesView source, const Expression::Node& node);

}  // namespace naru::broker
