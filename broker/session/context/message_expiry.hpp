// broker/session/context/message_expiry.hpp
//
// The remaining Message Expiry Interval of a message, as subscribers and rules see it.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/tables/message.hpp"

namespace naru::broker {

// Rounds up. Returns nothing for a message that does not expire.
inline std::optional<std::uint32_t> seconds_left(const storage::MessageView& view,
                                                 StoreMillis now) {
  if (view.expires_at == 0) return std::nullopt;
  const StoreMillis left = view.expires_at > now ? view.expires_at - now : 0;
  return static_cast<std::uint32_t>((left + 999) / 1000);
}

}  // namespace naru::broker
