// broker/api/bans/bans.cpp
#include <nlohmann/json.hpp>

#include "broker/api/bans/ban_routes.hpp"
#include "broker/calls/control.hpp"
#include "broker/net/http/json_fields.hpp"
#include "broker/services/bans/ban_records.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t ban_reason_bytes_max = 200;
constexpr std::uint64_t ban_seconds_max = std::uint64_t{3650} * 86'400;
constexpr NumberRange ban_page{1, 200, 100};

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

}  // namespace

// GET /v1/bans
Answer list_bans(Call call) {
  const auto limit = number_parameter(call.request.query, "limit", ban_page);
  if (!limit) co_return refuse(limit.error());
  Bytes after = text_parameter(call.request.query, "after");
  Served<BanPage> page =
      co_await read_bans(std::move(call), std::move(after), static_cast<std::size_t>(*limit));
  if (!page) co_return std::move(page.error());
  Json body;
  if (page->next) body["next"] = *page->next;
  Json& bans = body["bans"] = Json::array();
  for (const Ban& each : page->bans) bans.push_back(ban_json(each));
  co_return reply(body);
}

// PUT /v1/bans/KIND/VALUE?dry_run=true
Answer put_ban(Call call) {
  const auto ban = parse_ban_request(call.request, call.control->wall());
  if (!ban) co_return refuse(ban.error());
  const auto is_dry = flag_parameter(call.request.query, "dry_run");
  if (!is_dry) co_return refuse(is_dry.error());
  if (call.request.query.contains("dry_run") &&
      text_parameter(call.request.query, "dry_run").empty())
    co_return refuse(400, "dry_run is empty; give true or false");
  const auto run = *is_dry ? preview_ban : store_ban;
  Served<BanEffect> effect = co_await run(std::move(call), *ban);
  if (!effect) co_return std::move(effect.error());
  Json answer = ban_json(*ban);
  answer["connections"] = effect->connections;
  if (!effect->uncounted.empty()) answer["uncounted"] = effect->uncounted;
  answer["dry_run"] = *is_dry;
  if (!effect->missing.empty()) answer["missing"] = effect->missing;
  co_return reply(answer, *is_dry || effect->was_banned ? 200 : 201);
}

// DELETE /v1/bans/KIND/VALUE
Answer delete_ban(Call call) {
  const auto target = BanTarget::parse(call.request.path[2], call.request.path[3]);
  if (!target) co_return refuse(target.error());
  Served<std::vector<std::uint16_t>> missing = co_await remove_ban(std::move(call), *target);
  if (!missing) co_return std::move(missing.error());
  Json answer = target_json(*target);
  answer["deleted"] = true;
  if (!missing->empty()) answer["missing"] = *missing;
  co_return reply(answer);
}

}  // namespace naru::broker
