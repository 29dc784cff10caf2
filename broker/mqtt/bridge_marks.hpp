// broker/mqtt/bridge_marks.hpp
//
// The user properties by which a bridge relates a message to its earlier connections.
#pragma once

#include "storage/base/bytes.hpp"

namespace naru::mqtt {

// Beside `$t`: the latest date that an earlier message can have got, in Unix milliseconds.
inline constexpr BytesView after_property = "$a";
// Distinguishes the retained messages of a topic. Each copy of one has the same value.
inline constexpr BytesView retained_id_property = "naru-retained";

}  // namespace naru::mqtt
