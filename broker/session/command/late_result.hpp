// broker/session/command/late_result.hpp
//
// A withdrawn command takes no further step, so the outcome that its device reports afterwards
// carries its own time, as the first member of the result.
//
// No IO. Any thread.
#pragma once

#include <charconv>

#include "broker/session/command/ledger.hpp"

namespace naru::broker {

inline bool was_withdrawn(const CommandRow& row) {
  return state_of(row) == CommandState::cancelled || state_of(row) == CommandState::superseded;
}

// Returns nothing unless the result is such an outcome.
inline std::optional<WallMillis> late_result_time(const CommandRow& row) {
  constexpr BytesView prefix = R"({"reported_at":)";
  if (!was_withdrawn(row) || !row.result.starts_with(prefix)) return std::nullopt;
  const BytesView rest = BytesView{row.result}.substr(prefix.size());
  WallMillis time = 0;
  const auto parsed = std::from_chars(rest.data(), rest.data() + rest.size(), time);
  return parsed.ec == std::errc{} ? std::optional{time} : std::nullopt;
}

}  // namespace naru::broker
