// broker/rules/element_keys.hpp
//
// Divides an envelope whose elements belong to different devices, for a rule with `each_key`.
//
// No IO. Any thread. Bounded as expansion.hpp says.
#pragma once

#include "broker/rules/key_template.hpp"

namespace naru::broker {

struct KeyedEnvelope {
  KeyTemplate::Made key;  // Has a note for the elements whose key cannot be made.
  Bytes envelope;         // With only the elements of that key.
};

// Returns them in the order of their first elements. `outer` is the scope of the whole message.
// REQUIRES: judge_envelope() has found the array.
std::vector<KeyedEnvelope> divide_by_key(BytesView envelope, BytesView split,
                                         const KeyTemplate& key, const Scope& outer);

}  // namespace naru::broker
