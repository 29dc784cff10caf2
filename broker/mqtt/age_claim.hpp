// broker/mqtt/age_claim.hpp
//
// A client or a bridge that has kept a message says so in the user property naru-age. Its value is
// the least age of the message in milliseconds, or "unknown". Such a message is not live, whatever
// the value.
//
// The broker turns the claim of a permitted gateway into naru-time, in Unix milliseconds, which
// dates a report that states no time. No client can set that property.
//
// Pure. `properties` is a checked block without its length.
#pragma once

#include "broker/mqtt/user_properties.hpp"

namespace naru::mqtt {

inline constexpr BytesView age_property = "naru-age", time_property = "naru-time";
// No age covers the time for which a machine was off. A message from before has the latest Unix
// time at which it can have been made, if any is known, and a mark if no clock has dated its boot.
inline constexpr BytesView before_property = "naru-before", undated_property = "naru-undated";
inline constexpr std::uint64_t live_age_ms = 1'000;  // A shorter wait needs no claim.

inline bool claims_age(BytesView properties) {
  return find_user_property(properties, age_property).has_value();
}
// Adds a claim of 0 ms, unless the message has a claim.
inline void mark_not_live(Bytes& properties) {
  if (!claims_age(properties)) append_user_property(properties, age_property, "0");
}
// Returns nothing if there is no claim, or the age is unknown.
std::optional<std::uint64_t> claimed_age(BytesView properties);
// Adds a wait to the claim. An unknown age stays unknown.
void add_age(Bytes& properties, std::uint64_t wait_ms);
// Returns naru-before, but at most `date`.
std::uint64_t latest_date(BytesView properties, std::uint64_t date);
// States that the message was received by that time, with the age that it claims so far.
void limit_date(Bytes& properties, std::uint64_t received_by);
// Returns naru-time, but at most `arrival`; or 0.
std::uint64_t gateway_time(BytesView properties, std::uint64_t arrival);

}  // namespace naru::mqtt
