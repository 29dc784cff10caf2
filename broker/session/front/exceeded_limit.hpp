// broker/session/front/exceeded_limit.hpp
//
// ExceededLimit names the option that caused a refusal, and its value. It allocates nothing;
// why_of() in denials.hpp builds the text when a log line or a client needs it.
#pragma once

#include <cstdint>

#include "broker/session/context/shard_output.hpp"

namespace naru::broker {

struct ExceededLimit {
  Denial::Kind kind{};
  BytesView option{};  // A string literal, as is the unit.
  std::uint64_t value = 0;
  BytesView unit{};

  bool operator==(const ExceededLimit&) const = default;
};

}  // namespace naru::broker
