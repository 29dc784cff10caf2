// broker/auth/ban_list.hpp
//
// BanList finds the ban of a client. That takes one logarithmic lookup for each of the client's
// names, and one for each prefix length that a banned range has.
//
// No IO. A value whose copies share their entries, so a change does not copy the other bans.
// Bounded by `capacity`, which the API enforces.
#pragma once

#include <array>

#include "broker/auth/ban.hpp"
#include "storage/base/snapshot_map.hpp"

namespace naru::broker {

class BanList {
 public:
  static constexpr std::size_t capacity = 10'000;

  struct Client {
    BytesView client_id, user;
    BytesView address;  // With its port.
    // The user if that is authenticated, or else empty. Nothing until authentication has ended.
    std::optional<BytesView> verified_user{};
  };

  void put(Ban ban);  // Replaces the ban with the same target.
  void erase(const BanTarget& target);
  bool empty() const { return clients_.empty() && users_.empty() && ranges_.empty(); }

  // Returns null unless a ban that has not expired applies. Valid until the list changes.
  const Ban* find(const Client& client, WallMillis now) const;
  // Returns the targets of up to `limit` bans that have expired.
  std::vector<BanTarget> expired(WallMillis now, std::size_t limit) const;

 private:
  using RangeKey = std::pair<std::array<std::uint8_t, 16>, unsigned>;  // As in IpRange.

  const Ban* find_address(BytesView address, WallMillis now) const;

  SnapshotMap<Bytes, Ban> clients_, users_;
  SnapshotMap<RangeKey, Ban> ranges_;
  std::array<std::uint32_t, 129> ranges_by_prefix_{};  // How many have each prefix length.
};

}  // namespace naru::broker
