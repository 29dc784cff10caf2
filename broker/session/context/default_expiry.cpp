// broker/session/context/default_expiry.cpp
#include "broker/session/context/default_expiry.hpp"

#include <algorithm>

#include "broker/mqtt/command_address.hpp"
#include "broker/mqtt/topics.hpp"

namespace naru::broker {

const DefaultExpiry* find_default_expiry(std::span<const DefaultExpiry> lines,
                                         BytesView command_prefix, BytesView topic) {
  if (parse_command_topic(command_prefix, topic)) return nullptr;
  const auto found = std::ranges::find_if(lines, [topic](const DefaultExpiry& line) {
    return mqtt::filter_matches(line.filter, topic);
  });
  return found == lines.end() ? nullptr : &*found;
}

}  // namespace naru::broker
