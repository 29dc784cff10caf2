// broker/text/date_alone.hpp
//
// No IO. Any thread.
#pragma once

#include "broker/text/time_text.hpp"

namespace naru::broker {

// Returns true for a date without a time of day, in any spelling of parse_time_text().
inline bool is_date_alone(BytesView text) {
  return parse_time_text(Bytes{text} + " 12:00").has_value();
}

}  // namespace naru::broker
