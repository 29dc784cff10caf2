// broker/session/front/recent_refusals.cpp
#include "broker/session/front/recent_refusals.hpp"

#include "storage/base/limits.hpp"

namespace naru::broker {

void RecentRefusals::add(ConnectionId connection, const Denial& denial, WallMillis at) {
  constexpr std::size_t text_bytes_max = 256;
  if (denial.client_id.empty() || denial.client_id.size() > limits::client_id_bytes) return;
  const Refusal* const earlier = find(denial.client_id);
  if (earlier != nullptr && earlier->connection == connection) return;
  const std::uint64_t count = earlier != nullptr ? earlier->count + 1 : 1;
  forget(denial.client_id);
  if (refusals_.size() == capacity) forget(refusals_.front().client_id);
  const auto added = refusals_.insert(
      refusals_.end(), {denial.client_id, denial.user.substr(0, text_bytes_max), denial.address,
                        denial.why.substr(0, text_bytes_max), at, count, connection});
  by_id_.emplace(added->client_id, added);
}

void RecentRefusals::forget(BytesView client_id) {
  if (const auto entry = by_id_.extract(client_id)) refusals_.erase(entry.mapped());
}

const RecentRefusals::Refusal* RecentRefusals::find(BytesView client_id) const {
  const auto found = by_id_.find(client_id);
  return found != by_id_.end() ? &*found->second : nullptr;
}

}  // namespace naru::broker
