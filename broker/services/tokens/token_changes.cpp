// broker/services/tokens/token_changes.cpp
#include "broker/services/tokens/token_changes.hpp"

#include "broker/calls/peer_call.hpp"
#include "broker/records/change_record.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/tokens/api_token.hpp"
#include "broker/services/tokens/logout_record.hpp"
#include "storage/base/features_6.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t logout_seconds = 10;

awaitable<Served<ChangedRecord>> change_credential(Call call, BytesView kind, Bytes name,
                                                   Decide decide) {
  return change_record(std::move(call), {.kind = kind,
                                         .name = std::move(name),
                                         .decide = std::move(decide),
                                         .is_urgent = true,
                                         .needs_mirror = false});
}

Served<RecordDecision> decide_revocation(const RecordSet::Entry& entry, bool keeps_commands) {
  if (entry.version == 0)
    return std::unexpected{refuse(404, "there is no token '" + entry.name + "'")};
  const std::optional<ApiToken> token = decode_token_record(entry.name, entry.value);
  if (!keeps_commands || !token || token->commands.empty()) return RecordDecision::erase();
  return std::unexpected{refuse(409, "the token '" + entry.name +
                                         "' has command names, so its commands always end with "
                                         "it; revoke it without keeping them")};
}

// The limit need not be exact, so a copy that is a moment old will do.
Served<RecordDecision> decide_logout(const RecordMirror& mirror, WallMillis expires_at) {
  std::size_t count = 0;
  if (const auto& records = mirror.records())
    storage::each_definition(*records, logout_kind, [&count](BytesView, BytesView) { ++count; });
  if (count < logouts_max) return RecordDecision::put(encode_logout(expires_at));
  return std::unexpected{
      refuse(507, "the broker has " + std::to_string(logouts_max) +
                      " logouts; shorten the lifetime of tokens at the identity provider")};
}

}  // namespace

awaitable<Served<ChangedRecord>> store_token(Call call, const ApiToken* token) {
  const auto decide = [record = encode_token_record(*token)](
                          const RecordSet::Entry& entry) -> Served<RecordDecision> {
    if (entry.version == 0) return RecordDecision::put(record);
    return std::unexpected{
        refuse(409, "there is already a token '" + entry.name + "'; revoke it, or use a new name")};
  };
  return change_credential(std::move(call), token_kind, token->name, decide_at_once(decide));
}

awaitable<Served<ChangedRecord>> delete_token(Call call, Bytes name, bool keeps_commands) {
  const auto decide = [keeps_commands](const RecordSet::Entry& entry) {
    return decide_revocation(entry, keeps_commands);
  };
  return change_credential(std::move(call), token_kind, std::move(name), decide_at_once(decide));
}

// NOLINTBEGIN(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<Result<std::vector<std::uint16_t>>> log_out(Call call, Bytes jwt, WallMillis expires_at) {
  const Result<void> fits = require_feature(call.control->format().version, feature::logouts);
  if (!fits) co_return fits.error();
  StoreLogout::Request request{logout_name_of(jwt), expires_at};
  Bytes key{RecordSet::key};
  Served<StoreLogout::Reply> stored = co_await call_owner<StoreLogout>(
      std::move(call), std::move(key), std::move(request), logout_seconds);
  if (!stored) co_return Error{Errc::unavailable, reason_of(stored.error())};
  co_return std::move(stored->missing);
}

awaitable<Served<StoreLogout::Reply>> StoreLogout::serve(Call call, Request request) {
  const auto decide = [&](const RecordSet::Entry& /*entry*/) {
    return decide_logout(*call.mirror, request.expires_at);
  };
  Decide at_once = decide_at_once(decide);
  Served<ChangedRecord> changed =
      co_await change_credential(call, logout_kind, request.name, std::move(at_once));
  if (!changed) co_return std::unexpected{std::move(changed.error())};
  co_return Reply{std::move(changed->missing)};
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace naru::broker
