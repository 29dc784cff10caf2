#include "broker/sink/source_facts.hpp"

#include <array>

namespace naru::broker {

std::string_view name(SourceCore::State state) {
  constexpr std::array<std::string_view, 3> names = {"connecting", "receiving", "stalled"};
  return names[static_cast<std::size_t>(state)];
}

std::string problem_of(const SourceFacts& source) {
  if (source.state != SourceCore::State::stalled) return {};
  return "source " + source.name + " has been stalled for " + std::to_string(source.since.count()) +
         " s: " + source.last_error;
}

}  // namespace naru::broker
