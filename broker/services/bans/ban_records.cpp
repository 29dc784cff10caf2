// broker/services/bans/ban_records.cpp
#include "broker/services/bans/ban_records.hpp"

#include <numeric>

#include "broker/auth/ban_list.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/records/change_record.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/session/front/front.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t ban_count_wait_s = 2;  // A node that hangs must not delay a ban for long.
// Flapping clients cannot use up the capacity that an operator needs.
constexpr std::size_t flapping_bans_below = BanList::capacity - 1'000;

Bytes record_key_of_ban(BytesView key) { return storage::definition_key(storage::ban_kind, key); }

Bytes quote_ban_target(const BanTarget& target) {
  return Bytes{target.kind_name()} + " '" + target.value.substr(0, 80) + "'";
}

// It includes those that have expired in the last seconds.
std::size_t count_bans(const storage::Definitions& records) {
  // No key begins with the byte 0xff.
  return records.lower_bound(record_key_of_ban("\xff")).index -
         records.lower_bound(record_key_of_ban("")).index;
}

bool is_ban_in_force(const Call& call, const RecordSet::Entry& entry) {
  const std::optional<Ban> ban = decode_ban(entry.name, entry.value);
  return ban && !ban->has_expired(call.control->wall());
}

// REQUIRES: the mirror is current.
Served<RecordDecision> decide_ban_within(const Call& call, const Ban& ban, std::size_t limit) {
  const storage::Definitions& records = *call.mirror->records();
  if (records.contains(record_key_of_ban(ban.target.key())) || count_bans(records) < limit)
    return RecordDecision::put(encode_ban(ban));
  return std::unexpected{
      refuse(507, quote_ban_target(ban.target) + " was not banned, because the limit of " +
                      std::to_string(limit) +
                      " bans is reached; remove some, or ban a range of addresses")};
}

// Counts the connections now, because the stored ban ends them.
awaitable<Served<RecordDecision>> decide_operator_ban(const Call* call, const Ban* ban,
                                                      BanEffect* effect) {
  Served<RecordDecision> decision = decide_ban_within(*call, *ban, BanList::capacity);
  if (!decision) co_return decision;
  CountBanned::Request request{Bytes{ban->target.kind_name()}, ban->target.value};
  auto counts = co_await call_members<CountBanned>(*call, std::move(request), ban_count_wait_s);
  if (!counts) co_return std::unexpected{std::move(counts.error())};
  effect->connections = 0;
  for (const CountBanned::Reply& each : counts->replies) effect->connections += each.connections;
  effect->uncounted = std::move(counts->silent);
  co_return decision;
}

}  // namespace

// NOLINTBEGIN(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<Served<BanPage>> read_bans(Call call, Bytes after, std::size_t limit) {
  const bool is_current = co_await call.mirror->refresh();
  if (!is_current) co_return std::unexpected{not_committed()};
  const storage::Definitions& records = *call.mirror->records();
  const Bytes prefix = record_key_of_ban("");
  const WallMillis now = call.control->wall();
  BanPage page;
  Bytes last;
  for (auto at = records.lower_bound(record_key_of_ban(after));
       at != records.end() && at->first.starts_with(prefix); ++at) {
    const BytesView key = BytesView{at->first}.substr(prefix.size());
    std::optional<Ban> ban = decode_ban(key, at->second);
    if (key == after || !ban || ban->has_expired(now)) continue;
    if (page.bans.size() == limit) {
      page.next = last;
      break;
    }
    page.bans.push_back(std::move(*ban));
    last = key;
  }
  co_return page;
}

awaitable<Served<BanEffect>> store_ban(Call call, Ban ban) {
  BanEffect effect;
  RecordChange change{storage::ban_kind, ban.target.key(), [&](const RecordSet::Entry& entry) {
                        effect.was_banned = is_ban_in_force(call, entry);
                        return decide_operator_ban(&call, &ban, &effect);
                      }};
  Served<ChangedRecord> changed = co_await change_record(call, std::move(change));
  if (!changed) co_return std::unexpected{std::move(changed.error())};
  effect.missing = std::move(changed->missing);
  co_return effect;
}

awaitable<Served<BanEffect>> preview_ban(Call call, Ban ban) {
  const bool is_current = co_await call.mirror->refresh();
  if (!is_current) co_return std::unexpected{not_committed()};
  BanEffect effect;
  Served<RecordDecision> decision = co_await decide_operator_ban(&call, &ban, &effect);
  if (!decision) co_return std::unexpected{std::move(decision.error())};
  co_return effect;
}

awaitable<Served<std::vector<std::uint16_t>>> remove_ban(Call call, BanTarget target) {
  const auto decide = [&](const RecordSet::Entry& entry) -> Served<RecordDecision> {
    if (is_ban_in_force(call, entry)) return RecordDecision::erase();
    return std::unexpected{
        refuse(404, "there is no ban of " + quote_ban_target(target) + "; it may have expired")};
  };
  RecordChange change{storage::ban_kind, target.key(), decide_at_once(decide)};
  Served<ChangedRecord> changed = co_await change_record(call, std::move(change));
  if (!changed) co_return std::unexpected{std::move(changed.error())};
  co_return std::move(changed->missing);
}

awaitable<Served<CountBanned::Reply>> CountBanned::serve(Call call, Request request) {
  const auto target = BanTarget::parse(request.kind, request.value);
  if (!target) co_return std::unexpected{refuse(target.error())};
  Question<std::uint64_t> question = [ban = Ban{*target}](ShardCore& core) {
    BanList bans;
    bans.put(ban);
    return core.front().handshake().ban_check().count_banned(bans);
  };
  const std::vector<std::uint64_t> shards =
      co_await ask_all<std::uint64_t>(call.control, std::move(question));
  co_return Reply{std::reduce(shards.begin(), shards.end())};
}

awaitable<Served<BanFlapping::Reply>> BanFlapping::serve(Call call, Ban ban) {
  const auto decide = [&](const RecordSet::Entry& entry) -> Served<RecordDecision> {
    if (!is_ban_in_force(call, entry)) return decide_ban_within(call, ban, flapping_bans_below);
    return std::unexpected{refuse(409, quote_ban_target(ban.target) + " has a ban already")};
  };
  RecordChange change{storage::ban_kind, ban.target.key(), decide_at_once(decide)};
  Served<ChangedRecord> changed = co_await change_record(call, std::move(change));
  if (!changed) co_return std::unexpected{std::move(changed.error())};
  Reply stored;
  if (!changed->missing.empty()) stored.missing = std::move(changed->missing);
  co_return stored;
}
// NOLINTEND(performance-unnecessary-value-param)

HttpRequest BanFlapping::to_request(const Ban& ban) {
  return make_request("PUT", write_path({"v1", "internal", "flapping-bans", ban.target.value}),
                      encode_ban(ban));
}

std::optional<Ban> BanFlapping::from_request(const HttpRequest& request) {
  return decode_ban(BanTarget{BanTarget::Kind::client, request.path[3]}.key(), request.body);
}

HttpResponse BanFlapping::to_response(const Reply& stored) {
  return reply(Json(stored), stored_status);
}

}  // namespace naru::broker
