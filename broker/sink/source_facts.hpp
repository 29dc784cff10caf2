// broker/sink/source_facts.hpp
//
// SourceFacts is what others are told of a source on this node.
//
// Sans-IO; a value. Lives on any thread.
#pragma once

#include <string>
#include <string_view>

#include "broker/sink/source_core.hpp"

namespace naru::broker {

struct SourceFacts {
  std::string name, kind, from, to, address;
  SourceCore::State state = SourceCore::State::connecting;
  Seconds since{0};  // For how long it has been in that state.
  std::string last_error;
  std::string truncation;  // Describes the latest one since the node started; else empty.
  std::uint64_t lag = 0;   // Records there that are not done with, as far as it was told.
  SourceCounters counters;
};

std::string_view name(SourceCore::State state);
// A sentence for `naru status` while it is stalled; else empty.
std::string problem_of(const SourceFacts& source);

}  // namespace naru::broker
