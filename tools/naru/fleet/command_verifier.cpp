// tools/naru/fleet/command_verifier.cpp
#include "tools/naru/fleet/command_verifier.hpp"

#include <algorithm>

#include "tools/naru/cli/output.hpp"

namespace naru::tools {

BytesView CommandVerifier::check(BytesView id, BytesView message, WallMillis now) {
  const auto has_signed = [&](const broker::CommandKey& key) { return key.has_signed(message); };
  if (std::ranges::none_of(*keys_, has_signed)) return "invalid signature";
  const Json command = read_json(message).value_or(Json{});
  if (find_member(command, "device") != Json(device_) || find_member(command, "id") != Json(id)) {
    return "signed for another device or id";
  }
  const Json expiry = find_member(command, "expires_at");
  if (!expiry.is_number_unsigned() || expiry.get<WallMillis>() <= now) return "expired";
  std::erase_if(seen_, [now](const auto& each) { return each.second <= now; });
  return seen_.emplace(id, expiry.get<WallMillis>()).second ? "" : replayed;
}

}  // namespace naru::tools
