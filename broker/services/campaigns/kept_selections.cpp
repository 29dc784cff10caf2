// broker/services/campaigns/kept_selections.cpp
#include "broker/services/campaigns/kept_selections.hpp"

#include <algorithm>

#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/archive.hpp"

namespace naru::broker {

Bytes selection_digest(const CampaignPlan& plan, const std::vector<Bytes>& devices) {
  Bytes encoded;
  Encoder{encoded}(plan.pattern, plan.where, devices);
  return encode_hex(sha256(encoded));
}

void KeptSelections::keep(const Bytes& digest, const std::vector<Bytes>& devices, Instant now) {
  std::size_t size = 0;
  for (const Bytes& id : devices) size += id.size() + 1;
  if (size > bytes_max) return;
  std::erase_if(selections_, [&](const Selection& each) { return each.digest == digest; });
  while (selections_.size() == count_max || bytes() + size > bytes_max) selections_.pop_front();
  Bytes ids;
  ids.reserve(size);
  for (const Bytes& id : devices) ids.append(id).push_back('/');
  selections_.push_back({digest, std::move(ids), now + lifetime});
}

std::optional<std::vector<Bytes>> KeptSelections::find(BytesView digest) const {
  const auto found = std::ranges::find(selections_, digest, &Selection::digest);
  if (found == selections_.end()) return std::nullopt;
  std::vector<Bytes> devices;
  for (BytesView rest = found->ids; !rest.empty();) devices.emplace_back(take_until(rest, '/'));
  return devices;
}

void KeptSelections::expire(Instant now) {
  while (!selections_.empty() && selections_.front().expires_at <= now) selections_.pop_front();
}

std::size_t KeptSelections::bytes() const {
  std::size_t total = 0;
  for (const Selection& each : selections_) total += each.ids.size();
  return total;
}

}  // namespace naru::broker
