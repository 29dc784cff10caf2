// broker/api/bans/bans.cpp
#include <numeric>

#include <nlohmann/json.hpp>

#include "broker/api/bans/ban_routes.hpp"
#include "broker/auth/ban_list.hpp"
#include "broker/calls/all_nodes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/control.hpp"
#include "broker/net/http/json_fields.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/session/front/front.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t ban_reason_bytes_max = 200;
constexpr std::uint64_t ban_seconds_max = std::uint64_t{3650} * 86'400, ban_wait_s = 30;
constexpr std::uint64_t ban_count_wait_s = 2;  // A node that hangs must not delay a ban for long.
constexpr NumberRange ban_page{1, 200, 100};
// Flapping clients cannot use up the capacity that an operator needs.
constexpr std::size_t flapping_bans_below = BanList::capacity - 1'000;

Json target_json(const BanTarget& target) {
  return {{"kind", target.kind_name()}, {"value", target.value}};
}

Json ban_json(const Ban& ban) {
  Json json = target_json(ban.target);
  json["reason_text"] = ban.reason.empty() ? Json{} : Json(ban.reason);
  json["created_at"] = ban.created_at;
  json["expires_at"] = ban.expires_at == 0 ? Json{} : Json(ban.expires_at);
  if (ban.only_user) json["only_user"] = *ban.only_user;
  return json;
}

Bytes record_key_of_ban(BytesView key) { return storage::definition_key(storage::ban_kind, key); }

// It includes those that have expired in the last seconds.
std::size_t count_bans(const storage::Definitions& records) {
  // No key begins with the byte 0xff.
  return records.lower_bound(record_key_of_ban("\xff")).index -
         records.lower_bound(record_key_of_ban("")).index;
}

bool is_banned(const storage::Definitions& records, const BanTarget& target, WallMillis now) {
  const Bytes* const record = records.find(record_key_of_ban(target.key()));
  const std::optional<Ban> ban =
      record != nullptr ? decode_ban(target.key(), *record) : std::nullopt;
  return ban && !ban->has_expired(now);
}

Result<Ban> parse_ban_request(const HttpRequest& request, WallMillis now) {
  auto target = BanTarget::parse(request.path[2], request.path[3]);
  if (!target) return target.error();
  JsonFields fields{request.body.empty() ? BytesView{"{}"} : request.body, "reason_text expires_s",
                    R"({"reason_text":"floods the broker","expires_s":3600})"};
  Ban ban{std::move(*target), fields.text("reason_text").value_or(""), now};
  fields.require(ban.reason.size() <= ban_reason_bytes_max, "a reason can have at most 200 bytes");
  if (const auto seconds = fields.number("expires_s", 1, ban_seconds_max))
    ban.expires_at = now + *seconds * 1000;
  if (const auto& error = fields.error()) return *error;
  return ban;
}

// Returns `connections`, which a ban of the target would end, and the nodes that are `uncounted`.
awaitable<Json> count_banned_connections(Control* control, BanTarget target) {
  Json call = target_json(target);
  call["op"] = "ban_count";
  const HttpResponse own = co_await answer_ban_count_call(control, call);
  Json counts = parse_json(own.body).value_or(Json{});
  auto connections = counts.at("connections").get<std::uint64_t>();
  const OtherNodes others = co_await ask_others(
      control, make_request("POST", "/v1/internal/fleet", dump(call), ban_count_wait_s),
      Audience::every_member);
  for (const OtherNodes::Told& each : others.told) {
    const Json part = parse_json(each.body).value_or(Json::object());
    connections += part.value("connections", std::uint64_t{0});
  }
  if (!others.silent.empty()) counts["uncounted"] = others.silent;
  counts["connections"] = connections;
  co_return counts;
}

enum class BanChange : std::uint8_t { dry_run, put, put_for_flapping, remove };

std::optional<HttpResponse> refuse_ban_change(const storage::Definitions& records,
                                              const BanTarget& target, BanChange change,
                                              bool is_in_force) {
  const Bytes name = Bytes{target.kind_name()} + " '" + target.value.substr(0, 80) + "'";
  if (change == BanChange::remove) {
    if (is_in_force) return std::nullopt;
    return refuse(404, "there is no ban of " + name + "; it may have expired");
  }
  const bool is_flapping = change == BanChange::put_for_flapping;
  if (is_flapping && is_in_force) return refuse(409, name + " has a ban already");
  const std::size_t limit = is_flapping ? flapping_bans_below : BanList::capacity;
  if (records.contains(record_key_of_ban(target.key())) || count_bans(records) < limit)
    return std::nullopt;
  return refuse(507, name + " was not banned, because the limit of " + std::to_string(limit) +
                         " bans is reached; remove some, or ban a range of addresses");
}

Answer change_ban(Call call, Ban ban, BanChange kind) {
  auto locking = call.mirror->lock(Patience{call.request, ban_wait_s});
  const std::shared_ptr<void> lock = co_await std::move(locking);
  if (!lock) co_return refuse_change(RecordSet::Outcome::busy);
  const bool is_current = co_await call.mirror->refresh();
  if (!is_current) co_return not_committed();
  const bool was_banned = is_banned(*call.mirror->records(), ban.target, call.control->wall());
  if (auto refusal = refuse_ban_change(*call.mirror->records(), ban.target, kind, was_banned))
    co_return std::move(*refusal);
  Json answer = kind == BanChange::remove ? target_json(ban.target) : ban_json(ban);
  if (kind == BanChange::put || kind == BanChange::dry_run) {
    const Json counts = co_await count_banned_connections(call.control, ban.target);
    answer.update(counts);
    answer["dry_run"] = kind == BanChange::dry_run;
  }
  if (kind == BanChange::dry_run) co_return reply(answer);
  RecordSet::Change change{Bytes{storage::ban_kind}, ban.target.key(), std::nullopt, std::nullopt};
  if (kind != BanChange::remove) change.value = encode_ban(ban);
  const std::optional<RecordSet::Verdict> verdict =
      co_await commit_record(call.control, std::move(change), call.request.abandoned);
  if (!verdict) co_return not_committed();
  // A ban is missing if it has expired just now.
  if (verdict->outcome != RecordSet::Outcome::changed &&
      verdict->outcome != RecordSet::Outcome::missing) {
    co_return refuse_change(verdict->outcome);
  }
  const std::vector<std::uint16_t> missing = co_await call.mirror->announce_change();
  if (kind == BanChange::remove) answer["deleted"] = true;
  if (!missing.empty()) answer["missing"] = missing;
  co_return reply(answer, was_banned ? 200 : 201);
}

Answer refuse_ban_request(Error error) { co_return refuse(error); }

Json page_of_bans(const storage::Definitions& records, BytesView after, std::size_t limit,
                  WallMillis now) {
  const Bytes prefix = record_key_of_ban("");
  Json bans = Json::array(), page;
  Bytes last;
  for (auto at = records.lower_bound(record_key_of_ban(after));
       at != records.end() && at->first.starts_with(prefix); ++at) {
    const BytesView key = BytesView{at->first}.substr(prefix.size());
    const std::optional<Ban> ban = decode_ban(key, at->second);
    if (key == after || !ban || ban->has_expired(now)) continue;
    if (bans.size() == limit) {
      page["next"] = last;
      break;
    }
    bans.push_back(ban_json(*ban));
    last = key;
  }
  page["bans"] = std::move(bans);
  return page;
}

}  // namespace

// GET /v1/bans
Answer list_bans(Call call) {
  const auto limit = number_parameter(call.request.query, "limit", ban_page);
  if (!limit) co_return refuse(limit.error());
  const bool is_current = co_await call.mirror->refresh();
  if (!is_current) co_return not_committed();
  co_return reply(page_of_bans(*call.mirror->records(), text_parameter(call.request.query, "after"),
                               static_cast<std::size_t>(*limit), call.control->wall()));
}

// PUT /v1/bans/KIND/VALUE?dry_run=true
Answer put_ban(Call call) {
  auto ban = parse_ban_request(call.request, call.control->wall());
  if (!ban) return refuse_ban_request(ban.error());
  const auto is_dry = flag_parameter(call.request.query, "dry_run");
  if (!is_dry) return refuse_ban_request(is_dry.error());
  if (call.request.query.contains("dry_run") &&
      text_parameter(call.request.query, "dry_run").empty())
    return refuse_ban_request({Errc::invalid, "dry_run is empty; give true or false"});
  return change_ban(std::move(call), std::move(*ban),
                    *is_dry ? BanChange::dry_run : BanChange::put);
}

// DELETE /v1/bans/KIND/VALUE
Answer delete_ban(Call call) {
  auto target = BanTarget::parse(call.request.path[2], call.request.path[3]);
  if (!target) return refuse_ban_request(target.error());
  return change_ban(std::move(call), Ban{std::move(*target)}, BanChange::remove);
}

// PUT /v1/internal/flapping-bans/CLIENT_ID
Answer store_flapping_ban(Call call) {
  const BanTarget target{BanTarget::Kind::client, call.request.path[3]};
  std::optional<Ban> ban = decode_ban(target.key(), call.request.body);
  if (!ban) return refuse_ban_request({Errc::invalid, "the record of the ban is malformed"});
  return change_ban(std::move(call), std::move(*ban), BanChange::put_for_flapping);
}

Answer answer_ban_count_call(Control* control, Json call) {
  const auto target = BanTarget::parse(call.at("kind").get<Bytes>(), call.at("value").get<Bytes>());
  if (!target) co_return refuse(target.error());
  Question<std::uint64_t> question = [ban = Ban{*target}](ShardCore& core) {
    BanList bans;
    bans.put(ban);
    return core.front().handshake().ban_check().count_banned(bans);
  };
  const std::vector<std::uint64_t> shards =
      co_await ask_all<std::uint64_t>(control, std::move(question));
  Json body;
  body["connections"] = std::reduce(shards.begin(), shards.end());
  co_return reply(body);
}

}  // namespace naru::broker
