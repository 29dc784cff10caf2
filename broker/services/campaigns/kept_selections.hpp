// broker/services/campaigns/kept_selections.hpp
//
// KeptSelections remembers which devices the recent dry runs have selected. A campaign that names
// the digest of a dry run then reaches those devices, although states and tags have changed since.
//
// It is a cache. Without an entry, the caller selects again and compares the digest, so a restart
// or a failover can refuse a campaign but never changes its devices.
//
// No IO. Used on shard 0. Owned by CampaignRunner. Bounded by the constants below; the oldest
// selection goes first.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "broker/session/command/campaign_row.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

// Returns hexadecimal digits that identify the plan's pattern and condition, and these devices.
Bytes selection_digest(const CampaignPlan& plan, const std::vector<Bytes>& devices);

class KeptSelections {
 public:
  static constexpr std::size_t count_max = 64, bytes_max = std::size_t{32} << 20;
  static constexpr Seconds lifetime{900};

  // Does nothing if the ids alone exceed bytes_max. REQUIRES: no id contains '/'.
  void keep(const Bytes& digest, const std::vector<Bytes>& devices, Instant now);
  std::optional<std::vector<Bytes>> find(BytesView digest) const;
  void expire(Instant now);

 private:
  struct Selection {
    Bytes digest;
    Bytes ids;  // Each is followed by '/'.
    Instant expires_at;
  };
  std::size_t bytes() const;

  std::deque<Selection> selections_;  // Oldest first. No digest repeats.
};

}  // namespace naru::broker
