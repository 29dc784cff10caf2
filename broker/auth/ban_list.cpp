// broker/auth/ban_list.cpp
#include "broker/auth/ban_list.hpp"

#include "broker/text/ip_address.hpp"

namespace naru::broker {

void BanList::put(Ban ban) {
  const BanTarget target = ban.target;
  if (target.kind != BanTarget::Kind::address) {
    return (target.kind == BanTarget::Kind::client ? clients_ : users_)
        .put(target.value, std::move(ban));
  }
  const std::optional<IpRange> range = IpRange::parse(target.value);
  if (!range) return;
  const RangeKey key{range->first.bytes, range->prefix_bits};
  if (!ranges_.contains(key)) ++ranges_by_prefix_[range->prefix_bits];
  ranges_.put(key, std::move(ban));
}

void BanList::erase(const BanTarget& target) {
  if (target.kind != BanTarget::Kind::address)
    return (target.kind == BanTarget::Kind::client ? clients_ : users_).erase(target.value);
  const std::optional<IpRange> range = IpRange::parse(target.value);
  if (!range) return;
  const RangeKey key{range->first.bytes, range->prefix_bits};
  if (ranges_.contains(key)) --ranges_by_prefix_[range->prefix_bits];
  ranges_.erase(key);
}

const Ban* BanList::find(const Client& client, WallMillis now) const {
  for (const Ban* const ban : {clients_.find(client.client_id), users_.find(client.user)}) {
    if (ban == nullptr || ban->has_expired(now)) continue;
    if (!ban->only_user || client.verified_user == BytesView{*ban->only_user}) return ban;
  }
  return ranges_.empty() ? nullptr : find_address(client.address, now);
}

const Ban* BanList::find_address(BytesView address, WallMillis now) const {
  const std::optional<IpAddress> ip = IpAddress::of_peer(address);
  for (unsigned bits = 0; ip && bits < ranges_by_prefix_.size(); ++bits) {
    if (ranges_by_prefix_[bits] == 0) continue;
    const IpRange range = IpRange::around(*ip, bits);
    const Ban* const ban = ranges_.find(RangeKey{range.first.bytes, bits});
    if (ban != nullptr && !ban->has_expired(now) && range.contains(*ip)) return ban;
  }
  return nullptr;
}

std::vector<BanTarget> BanList::expired(WallMillis now, std::size_t limit) const {
  std::vector<BanTarget> targets;
  const auto collect = [&](const auto& bans) {
    for (const auto& [key, ban] : bans) {
      if (targets.size() < limit && ban.has_expired(now)) targets.push_back(ban.target);
    }
  };
  collect(clients_);
  collect(users_);
  collect(ranges_);
  return targets;
}

}  // namespace naru::broker
