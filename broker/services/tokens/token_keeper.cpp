// broker/services/tokens/token_keeper.cpp
#include "broker/services/tokens/token_keeper.hpp"

#include "broker/calls/control.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/services/tokens/api_token.hpp"
#include "broker/services/tokens/logout_record.hpp"

namespace naru::broker {
namespace {

constexpr StoreMillis token_round_interval = 3'600'000;
constexpr WallMillis expired_token_retention = 24 * token_round_interval;

bool is_token_overdue(BytesView name, BytesView record, WallMillis now) {
  const std::optional<ApiToken> token = decode_token_record(name, record);
  return token && token->expires_at != 0 && token->expires_at + expired_token_retention <= now;
}

bool is_logout_overdue(BytesView /*name*/, BytesView record, WallMillis now) {
  const std::optional<WallMillis> expires_at = decode_logout(record);
  return expires_at && *expires_at <= now;
}

awaitable<void> delete_overdue(Control* control, const storage::Definitions* records,
                               BytesView kind, bool (*is_overdue)(BytesView, BytesView, WallMillis),
                               WallMillis now) {
  std::vector<Bytes> names;
  storage::each_definition(*records, kind, [&](const Bytes& name, BytesView record) {
    if (is_overdue(name, record, now)) names.push_back(name);
  });
  return delete_expired_records(control, Bytes{kind}, std::move(names),
                                [is_overdue, now](const RecordSet::Entry& entry) {
                                  return is_overdue(entry.name, entry.value, now);
                                });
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
  co_await delete_overdue(&control_, mirror_.records().get(), token_kind, is_token_overdue, now);
  co_await delete_overdue(&control_, mirror_.records().get(), logout_kind, is_logout_overdue, now);
}

}  // namespace naru::broker
