// broker/api/access/token_keeper.cpp
#include "broker/api/access/token_keeper.hpp"

#include "broker/api/access/api_token.hpp"
#include "broker/api/call/control.hpp"
#include "broker/api/records/record_calls.hpp"

namespace naru::broker {
namespace {

constexpr StoreMillis token_round_interval = 3'600'000;
constexpr WallMillis expired_token_retention = 24 * token_round_interval;

bool is_token_overdue(BytesView name, BytesView record, WallMillis now) {
  const std::optional<ApiToken> token = decode_token_record(name, record);
  return token && token->expires_at != 0 && token->expires_at + expired_token_retention <= now;
}

std::vector<Bytes> find_overdue_tokens(const storage::Definitions& records, WallMillis now) {
  const Bytes prefix = Bytes{token_kind} + '/';
  std::vector<Bytes> names;
  for (auto at = records.lower_bound(prefix); at != records.end() && at->first.starts_with(prefix);
       ++at) {
    Bytes name = at->first.substr(prefix.size());
    if (is_token_overdue(name, at->second, now)) names.push_back(std::move(name));
  }
  return names;
}

}  // namespace

// The name can have a new token by now, so the record decides.
awaitable<void> TokenKeeper::run() {
  if (control_.store_now() < next_round_ || !round_.expired() || !mirror_.records()) co_return;
  const std::shared_ptr<void> running = std::make_shared<bool>();
  round_ = running;
  next_round_ = control_.store_now() + token_round_interval;
  const WallMillis wall = control_.wall();
  const WallMillis now = std::min(std::exchange(last_wall_, wall), wall);
  if (control_.home_elsewhere(RecordSet::key) != 0) co_return;
  auto deleting = delete_expired_records(&control_, Bytes{token_kind},
                                         find_overdue_tokens(*mirror_.records(), now),
                                         [now](const RecordSet::Entry& entry) {
                                           return is_token_overdue(entry.name, entry.value, now);
                                         });
  co_await std::move(deleting);
}

}  // namespace naru::broker
