// broker/rules/rule_findings.hpp
//
// RuleFindings is what a rule has noticed in a message without rejecting it.
//
// No IO. A value.
#pragma once

#include <algorithm>

#include "storage/base/bytes.hpp"

namespace naru::broker {

struct RuleFindings {
  Bytes lookup_miss;               // The first key that had no row; empty if there was none.
  Bytes odd_field;                 // The first fault that has cost a field or a sample.
  std::size_t unknown_fields = 0;  // Of Protobuf.
  // These two say what the message has cost beyond its own size.
  std::size_t decoded_bytes = 0;  // What decompression and conversion have made, or tried to.
  std::size_t elements = 0;       // Of its array, if the rule has looked at each.

  // Adds those of another part of the same message.
  void add(const RuleFindings& part) {
    if (lookup_miss.empty()) lookup_miss = part.lookup_miss;
    if (odd_field.empty()) odd_field = part.odd_field;
    elements += std::max<std::size_t>(part.elements, 1);
  }
};

}  // namespace naru::broker
