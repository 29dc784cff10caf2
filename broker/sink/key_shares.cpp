// broker/sink/key_shares.cpp
#include "broker/sink/key_shares.hpp"

namespace naru::broker {

bool KeyShares::claim(FieldId name, std::uint64_t key_hash, Usage usage, bool is_exempt) {
  const std::size_t used = usage.stored + claims_.size();
  if (used >= usage.limit || is_claimed(name)) return true;
  Share& share = shares_[key_hash];
  const bool is_used_up = share.names != 0 && share.names >= (usage.limit - used) / 8;
  if (used >= usage.free_for_all && is_used_up && !is_exempt) {
    share.was_refused = true;
    return false;
  }
  claims_.emplace(name, Claim{key_hash});
  ++share.names;
  return true;
}

void KeyShares::on_stored(FieldId name, std::uint64_t key_hash) {
  if (claims_.erase(name) == 0) ++shares_[key_hash].names;
}

void KeyShares::on_load(const std::function<bool(FieldId)>& is_stored, int misses_max) {
  boost::unordered::erase_if(claims_, [&](const auto& entry) { return is_stored(entry.first); });
  for (auto& [name, missed] : claims_) {
    if (++missed.misses < misses_max) continue;
    const auto share = shares_.find(missed.key_hash);
    if (share != shares_.end() && --share->second.names == 0) shares_.erase(share);
  }
  boost::unordered::erase_if(claims_,
                             [&](const auto& entry) { return entry.second.misses >= misses_max; });
}

void KeyShares::renew() {
  boost::unordered::erase_if(shares_, [](const auto& entry) { return !entry.second.was_refused; });
  for (auto& entry : shares_) entry.second.was_refused = false;
}

}  // namespace naru::broker
