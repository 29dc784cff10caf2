// broker/services/bans/ban_keeper.cpp
#include "broker/services/bans/ban_keeper.hpp"

#include "broker/calls/peer_call.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/services/bans/ban_records.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

// Each new ban makes every node scan its connections.
constexpr std::size_t flapping_bans_per_round = 20;
constexpr std::size_t expired_bans_per_round = 200;
constexpr std::uint64_t flapping_ban_wait_s = 10;
// The tracker lists a client for longer, but one that has settled must not be disconnected.
constexpr WallMillis flapping_settled_after = 30'000;

Ban ban_of_flapping(const FlappingClient& client, WallMillis now, Millis duration) {
  return {{BanTarget::Kind::client, client.client_id},
          "flapping: " + std::to_string(client.connects) + " connects",
          now,
          now + static_cast<WallMillis>(duration.count()),
          client.only_user};
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<void> BanKeeper::run(Round round) {
  if (!round_.expired()) co_return;
  const std::shared_ptr<void> running = std::make_shared<bool>();
  round_ = running;
  std::size_t count = 0;
  for (const FlappingClient& client : round.flapping) {
    if (round.flapping_ban == Millis{0} || count == flapping_bans_per_round) break;
    if (!client.only_user) continue;  // It is unknown which of its users is to blame.
    if (client.last_at + flapping_settled_after < control_.wall()) continue;
    ++count;
    const bool is_banned = co_await ban_flapping(&client, round.flapping_ban);
    if (!is_banned) break;
  }
  if (!round.bans || control_.home_elsewhere(RecordSet::key) != 0) co_return;
  co_await delete_expired(round.bans.get());
}

awaitable<bool> BanKeeper::ban_flapping(const FlappingClient* client, Millis duration) {
  const Bytes& client_id = client->client_id;
  const Ban ban = ban_of_flapping(*client, control_.wall(), duration);
  Call call = own_call(&control_, &mirror_);
  Bytes key{RecordSet::key};
  const Served<BanFlapping::Reply> stored =
      co_await call_owner<BanFlapping>(std::move(call), std::move(key), ban, flapping_ban_wait_s);
  if (!stored && stored.error().status != 409) {
    log_failure(client_id, reason_of(stored.error()));
    co_return false;
  }
  // The same connects must not cause another ban once this one has ended.
  std::function<void(ShardCore&)> forget = [client_id](ShardCore& core) {
    core.lanes().parts().reconnects.forget(client_id);
  };
  co_await control_.run(control_.shard_of(client_id), std::move(forget));
  if (!stored) co_return true;  // The client id has a ban already.
  log(Severity::warning, "client_banned", {{"client", client_id}, {"rule", describe_ban(ban)}});
  if (stored->missing) {
    log(Severity::warning, "ban_not_confirmed",
        {{"client", client_id}, {"nodes", dump(Json(*stored->missing))}});
  }
  AuditLog::OwnChange change{.caller = "flapping_ban",
                             .operation = "putBan",
                             .method = "PUT",
                             .target = write_path({"v1", "bans", "client", client_id}),
                             .body = encode_ban(ban),
                             .status = BanFlapping::stored_status};
  co_await audit_.record_own_change(std::move(change));
  co_return true;
}

// This node's list may lack a renewal, so the record decides.
awaitable<void> BanKeeper::delete_expired(const BanList* bans) {
  std::vector<Bytes> names;
  for (const BanTarget& target : bans->expired(control_.wall(), expired_bans_per_round))
    names.push_back(target.key());
  return delete_expired_records(
      &control_, Bytes{storage::ban_kind}, std::move(names), [this](const RecordSet::Entry& entry) {
        const std::optional<Ban> ban = decode_ban(entry.name, entry.value);
        return ban && ban->has_expired(control_.wall());
      });
}

void BanKeeper::log_failure(const Bytes& client_id, const Bytes& reason) {
  if (failure_lines_.ask("", SystemClock{}.now()).pass)
    log(Severity::warning, "client_not_banned", {{"client", client_id}, {"reason", reason}});
}

}  // namespace naru::broker
