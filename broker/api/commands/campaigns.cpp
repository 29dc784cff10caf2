// broker/api/commands/campaigns.cpp
//
// /v1/campaigns. These routes run on the node that leads the record set, as CampaignRunner does.
#include <algorithm>
#include <random>

#include <nlohmann/json.hpp>

#include "broker/api/call/memory_check.hpp"
#include "broker/api/commands/command_routes.hpp"
#include "broker/api/commands/rollout_routes.hpp"
#include "broker/api/devices/unknown_names.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/control.hpp"
#include "broker/services/backup/decision_notes.hpp"
#include "broker/services/campaigns/campaign_progress.hpp"
#include "broker/services/campaigns/campaign_runner.hpp"
#include "broker/services/campaigns/rollout_calls.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/services/commands/queued_reason.hpp"
#include "broker/services/commands/request_caller.hpp"
#include "broker/services/devices/device_filter.hpp"
#include "broker/services/set/service_set.hpp"
#include "broker/session/leader/command_quota.hpp"
#include "broker/session/leader/record_set.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

constexpr std::ptrdiff_t open_campaigns_max = 32;
constexpr std::ptrdiff_t token_campaigns_max = 8;  // Open ones, of each limited token.
constexpr std::size_t results_per_read = 500, reads_per_page = 20, preview_devices = 10;
constexpr std::uint64_t campaign_wait_seconds = 10;

HttpResponse lane_unreachable() {
  return refuse(503,
                "a node with some of the devices did not answer; see naru status, then try again");
}

// The stored totals lag behind by a few seconds, or by minutes once the campaign has ended.
Answer answer_with_totals(const Call* call, Campaign campaign) {
  Control* const control = call->control;
  CommandCounts counts;
  if (campaign.ended_at == 0 || can_get_late_results(campaign)) {
    counts = co_await count_commands(control, campaign.command_id());
    if (counts.gaps.lanes.none()) campaign.use_counts(std::move(counts.by_state));
  }
  campaign = co_await call->services->campaigns->with_present_health(std::move(campaign));
  Json body = campaign_json(campaign, control->wall());
  counts.gaps.add_to(body);
  co_return reply(body);
}

// Returns the members of the answer that point to likely mistakes in the request.
awaitable<Json> find_slips(Control* control, const CampaignRequest* request) {
  Json slips = Json::object();
  const std::optional<std::vector<Bytes>> unknown =
      co_await find_unknown_devices(control, request->devices);
  if (!unknown || !unknown->empty()) slips["unknown_devices"] = unknown ? Json(*unknown) : Json{};
  const CampaignPlan& plan = request->plan;
  constexpr WallMillis start_tolerance = 60'000;
  if (plan.start_at != 0 && plan.start_at + start_tolerance < control->wall())
    slips["warnings"].push_back("start_at is in the past, so the campaign starts at once");
  const Bytes pattern = plan.pattern.empty() ? Bytes{"*"} : plan.pattern;
  const std::vector<Bytes> of_where =
      co_await warn_of_unknown_names(control, "where", plan.where, pattern);
  for (const Bytes& warning : of_where) slips["warnings"].push_back(warning);
  const CommandRequest command = parse_command(plan.command).value();
  Campaign named;
  named.id = request->id;
  Question<Bytes> question = [name = command.name, id = named.command_id()](ShardCore& core) {
    return warn_of_job_id(core, name, id);
  };
  const Bytes of_id = co_await ask<Bytes>(control, 0, std::move(question));
  if (!of_id.empty()) slips["warnings"].push_back(of_id);
  if (request->rollout) {
    const Bytes& healthy = request->rollout->healthy;
    if (healthy.empty() && request->firmware) {
      auto checking_field = warn_of_unknown_names(control, "healthy",
                                                  Bytes{firmware_field} + " is not null", pattern);
      const std::vector<Bytes> of_field = co_await std::move(checking_field);
      if (!of_field.empty())
        slips["warnings"].push_back(
            "no device reports firmware, so without healthy a fallback is not noticed");
    }
    const std::vector<Bytes> of_health =
        co_await warn_of_unknown_names(control, "healthy", healthy, pattern);
    for (const Bytes& warning : of_health) slips["warnings"].push_back(warning);
  }
  const std::optional<CommandGuard>& guard = command.guard;
  if (!guard) co_return slips;
  const std::vector<Bytes> of_guard =
      co_await warn_of_unknown_names(control, "guard", guard->condition, pattern);
  for (const Bytes& warning : of_guard) slips["warnings"].push_back(warning);
  co_return slips;
}

void add_token_warning(Json& slips, const CampaignPlan& plan, const CommandSender& sender,
                       WallMillis now) {
  if (sender.ends_at == 0) return;
  const std::uint64_t lifetime = parse_command(plan.command).value().expires_s * 1000;
  if (plan.start_at >= sender.ends_at) {
    slips["warnings"].push_back("the token ends before start_at, which cancels the campaign");
  } else if (std::max(plan.start_at, now) + lifetime > sender.ends_at) {
    slips["warnings"].push_back(expiry_is_cut);
  }
}

// Returns nothing if a node did not answer. Adds `left_out` to the slips if it evaluates a
// condition.
awaitable<std::optional<std::vector<Bytes>>> devices_of_request(const Call* call,
                                                                const CampaignRequest* request,
                                                                Json* slips) {
  const CampaignPlan& plan = request->plan;
  if (plan.pattern.empty()) co_return request->devices;
  std::optional<std::vector<Bytes>> kept =
      call->services->campaigns->selections().find(request->selection);
  if (kept) co_return kept;
  std::optional<DeviceSelection> selection =
      co_await select_devices(call->control, plan.pattern, plan.where, campaign_devices_max);
  if (!selection) co_return std::nullopt;
  if (selection->left_out) (*slips)["left_out"] = *selection->left_out;
  co_return std::move(selection->ids);
}

HttpResponse refuse_empty_selection(const Json& slips) {
  Bytes text = "the campaign selects no device; ";
  if (const auto left_out = slips.value("left_out", std::uint64_t{0}); left_out != 0) {
    text += "its condition is unknown for " + std::to_string(left_out) +
            (left_out == 1 ? " device; " : " devices; ");
  }
  text += slips.contains("warnings") ? slips.at("warnings").at(0).get<Bytes>()
                                     : Bytes{"see GET /v1/devices"};
  return refuse(409, text);
}

HttpResponse reply_with_new(const Campaign& campaign, const Json& further, unsigned status) {
  Json json = campaign_json(campaign, campaign.created_at);
  json.update(further);
  return reply(json, status);
}

HttpResponse reply_to_dry_run(const Call& call, Campaign campaign,
                              const std::vector<Bytes>& devices, Json further) {
  campaign.devices = devices.size();
  campaign.created_at = call.control->wall();
  // The ids are spread over the list, whose first ones often have much in common.
  const std::size_t shown = std::min(devices.size(), preview_devices);
  further["preview"] = Json::array();
  for (std::size_t i = 0; i < shown; ++i)
    further["preview"].push_back(devices[i * devices.size() / shown]);
  if (!campaign.plan.pattern.empty()) {
    const Bytes digest = selection_digest(campaign.plan, devices);
    call.services->campaigns->selections().keep(digest, devices, SystemClock{}.now());
    further["selection"] = digest;
  }
  return reply_with_new(campaign, further, 200);
}

// The campaigns of a limited token count only against that token.
std::optional<HttpResponse> refuse_further_campaign(const std::vector<Campaign>& stored,
                                                    const Campaign& campaign) {
  const CommandSender& sender = campaign.sender;
  const auto is_counted = [&](const Campaign& each) {
    return each.ended_at == 0 && each.id != campaign.id &&
           (sender.is_limited ? each.sender.token_id == sender.token_id : !each.sender.is_limited);
  };
  const std::ptrdiff_t limit = sender.is_limited ? token_campaigns_max : open_campaigns_max;
  if (std::ranges::count_if(stored, is_counted) < limit) return std::nullopt;
  return refuse(409, std::to_string(limit) + " campaigns" +
                         (sender.is_limited ? " of this token" : "") +
                         " are open; wait for one to end, or cancel it");
}

// Returns about how much memory that many commands of the campaign take.
std::uint64_t memory_of_commands(const Campaign& campaign, std::uint64_t commands) {
  CommandRow row;
  row.id = campaign.command_id();
  row.payload = campaign.plan.command;
  return commands * memory_of(row);
}

// Returns why the ledgers cannot take the campaign's commands, or an empty string.
awaitable<Bytes> check_ledger_room(Control* control, const std::vector<Campaign>* stored,
                                   const Campaign* campaign, std::uint64_t devices) {
  std::uint64_t bytes = memory_of_commands(*campaign, devices);
  for (const Campaign& each : *stored) {
    if (each.ended_at == 0 && !each.is_stopped() && each.id != campaign->id)
      bytes += memory_of_commands(each, each.devices - std::min(each.sent, each.devices));
  }
  Question<Bytes> question = [bytes, is_limited = campaign->sender.is_limited](ShardCore& core) {
    return check_campaign_quota(core.lanes().context(), bytes, is_limited);
  };
  return ask(control, control->shard_of(RecordSet::key), std::move(question));
}

// The commands of an earlier campaign can outlast its record, and would pass for the new one's.
awaitable<std::optional<HttpResponse>> refuse_used_id(Control* control, const Campaign* campaign) {
  const CommandCounts counts = co_await count_commands(control, campaign->command_id());
  // A list of devices can start while a lane is unavailable.
  if (counts.by_state == CommandCounts{}.by_state) co_return std::nullopt;
  co_return refuse(409, "devices still have commands with the id '" + campaign->command_id() +
                            "'; choose another id for the campaign");
}

// Returns the id to store, or nothing if the record set cannot be read.
awaitable<std::optional<Bytes>> choose_campaign_id(const Call* call, const CampaignRequest* request,
                                                   CommandSender sender) {
  if (request->id.empty()) co_return new_command_id();
  if (!sender.is_limited) co_return request->id;
  const std::optional<Campaign> earlier = co_await read_campaign(call->control, request->id);
  if (!earlier) co_return std::nullopt;
  if (earlier->digest == campaign_digest(*request) &&
      may_have_sent_earlier(caller_of(call->request), earlier->sender))
    co_return request->id;
  // The longest id of a campaign leaves room for the suffix.
  co_return own_id(sender, request->id).value();
}

// `campaign` is new, or was left in preparation by an earlier attempt of the same request.
Answer store_campaign(Call call, Campaign campaign, std::vector<Bytes> devices, Json slips) {
  if (auto refusal = refuse_without_memory(*call.control, "a campaign"))
    co_return std::move(*refusal);
  const std::optional<StoredCampaigns> stored = co_await peek_campaigns(call.control);
  if (!stored) co_return not_committed();
  if (auto refusal = refuse_further_campaign(stored->campaigns, campaign))
    co_return std::move(*refusal);
  const Bytes no_room =
      co_await check_ledger_room(call.control, &stored->campaigns, &campaign, devices.size());
  if (!no_room.empty()) co_return refuse(409, "with this campaign, " + no_room);
  if (campaign.plan.rate != 0 && devices.size() * 1000 / campaign.plan.rate > stored->retention) {
    co_return refuse(409,
                     "at this rate the first results would be older than command_retention before "
                     "the last command is sent; raise one of the two");
  }
  campaign.created_at = call.control->wall();
  const bool is_stored = co_await start_campaign(call.control, &campaign, std::move(devices));
  if (!is_stored) co_return not_committed();
  call.services->campaigns->wake();
  co_return reply_with_new(campaign, slips, 201);
}

Answer create_campaign(Call call, Campaign campaign, CampaignRequest request) {
  const auto fits =
      check_format(parse_command(request.plan.command).value(), call.control->format().version);
  if (!fits) co_return refuse(fits.error());
  std::optional<HttpResponse> refusal =
      co_await refuse_unknown_zones(call.control, request.plan.where);
  if (refusal) co_return std::move(*refusal);
  if (!request.id.empty()) {
    refusal = co_await refuse_used_id(call.control, &campaign);
    if (refusal) co_return std::move(*refusal);
  }
  refusal = co_await resolve_rollout(&call, &request);
  if (refusal) co_return std::move(*refusal);
  campaign.plan = request.plan;
  Json slips = co_await find_slips(call.control, &request);
  add_token_warning(slips, request.plan, campaign.sender, call.control->wall());
  std::optional<std::vector<Bytes>> devices = co_await devices_of_request(&call, &request, &slips);
  if (!devices) co_return lane_unreachable();
  if (devices->size() > campaign_devices_max)
    co_return refuse(413, "a campaign can reach at most 1,500,000 devices; narrow it");
  if (!request.selection.empty() && selection_digest(request.plan, *devices) != request.selection) {
    co_return refuse(409,
                     "the selection has changed since the dry run, and nothing was sent; review it "
                     "again");
  }
  refusal = co_await refuse_undone_rollout(call.control, &request, &*devices);
  if (refusal) co_return std::move(*refusal);
  if (request.rollout) campaign.rollout = Rollout::begin(*request.rollout, devices->size());
  if (request.is_dry_run)
    co_return reply_to_dry_run(call, std::move(campaign), *devices, std::move(slips));
  if (devices->empty()) co_return refuse_empty_selection(slips);
  // So that a stage is no block of similar ids.
  if (request.rollout && !request.plan.pattern.empty())
    std::ranges::shuffle(*devices, std::mt19937_64{call.control->wall()});
  HttpResponse response = co_await store_campaign(std::move(call), std::move(campaign),
                                                  std::move(*devices), std::move(slips));
  co_return response;
}

void add_health(Json& result, const DeviceOutcome& outcome) {
  result["health"] = rollout_health_names[static_cast<std::size_t>(outcome.health)];
  result["health_reason"] = outcome.reason.empty() ? Json{} : Json(outcome.reason);
}

BytesView state_without_command(const Campaign& campaign, std::uint64_t place) {
  if (place < campaign.sent) return "erased";
  return is_stopped_rollout(campaign) ? name(CommandState::cancelled) : "pending";
}

Json result_json(const Bytes& device, const std::optional<CommandOutcome>& outcome,
                 BytesView other_state) {
  if (!outcome)
    return {{"device", device}, {"state", other_state}, {"at", nullptr}, {"result", nullptr}};
  return {{"device", device},
          {"state", name(outcome->state)},
          {"at", outcome->at},
          {"result", parse_json(outcome->result).value_or(Json{})}};
}

}  // namespace

HttpResponse no_such_campaign(const Bytes& id) {
  return refuse(404, "there is no campaign '" + id.substr(0, 80) + "'");
}

awaitable<std::optional<HttpResponse>> resolve_chosen_campaign(Call* call) {
  if (!finds_by_chosen_id(call->request)) co_return std::nullopt;
  const std::optional<StoredCampaigns> stored = co_await peek_campaigns(call->control);
  if (!stored) co_return not_committed();
  Bytes& id = call->request.path[2];
  std::vector<ChosenIdMatch> matches;
  for (const Campaign& each : stored->campaigns) {
    if (each.id == id) co_return std::nullopt;
    if (!id.empty() && chosen_id(each.sender, each.id) == id)
      matches.push_back({each.id, each.sender.name});
  }
  co_return use_only_match(matches, id);
}

// POST /v1/campaigns
Answer post_campaign(Call call) {
  if (!call.control->takes_commands()) co_return refuse(409, commands_are_off);
  auto request = parse_campaign(call.request.body);
  if (!request) co_return refuse(request.error());
  const CommandSender sender = caller_of(call.request).sender;
  const std::optional<Bytes> id = co_await choose_campaign_id(&call, &*request, sender);
  if (!id) co_return not_committed();
  std::shared_ptr<void> lock = call.services->campaigns->try_lock(*id);
  for (const Patience patience{call.request, campaign_wait_seconds}; !lock;) {
    if (patience.over()) co_return refuse(503, "the campaign is still being prepared; try again");
    co_await Patience::pause();
    lock = call.services->campaigns->try_lock(*id);
  }
  std::optional<Campaign> campaign = co_await read_campaign(call.control, *id);
  if (!campaign) co_return not_committed();
  const Bytes digest = campaign_digest(*request);
  if (campaign->version != 0 && campaign->digest != digest) {
    co_return refuse(409, "the id '" + campaign->id + "' is already used by another campaign");
  }
  if (campaign->stage != Campaign::Stage::preparing) {
    HttpResponse response = co_await answer_with_totals(&call, std::move(*campaign));
    co_return response;
  }
  campaign->digest = digest;
  campaign->sender = sender;
  HttpResponse response =
      co_await create_campaign(std::move(call), std::move(*campaign), std::move(*request));
  co_return response;
}

// GET /v1/campaigns
Answer list_campaigns(Call call) {
  const std::optional<StoredCampaigns> stored = co_await peek_campaigns(call.control);
  if (!stored) co_return not_committed();
  Json body;
  Json& list = body["campaigns"] = Json::array();
  for (const Campaign& each : stored->campaigns)
    list.push_back(campaign_json(each, call.control->wall()));
  co_return reply(body);
}

// GET /v1/campaigns/ID
Answer get_campaign(Call call) {
  std::optional<HttpResponse> refusal = co_await resolve_chosen_campaign(&call);
  if (refusal) co_return std::move(*refusal);
  std::optional<Campaign> campaign = co_await read_campaign(call.control, call.request.path[2]);
  if (!campaign) co_return not_committed();
  if (campaign->version == 0) co_return no_such_campaign(campaign->id);
  HttpResponse response = co_await answer_with_totals(&call, std::move(*campaign));
  co_return response;
}

// DELETE /v1/campaigns/ID
Answer cancel_campaign(Call call) {
  std::optional<HttpResponse> refusal = co_await resolve_chosen_campaign(&call);
  if (refusal) co_return std::move(*refusal);
  bool is_cancelled = false;
  // The runner's own writes can come between the read and the write.
  for (const Patience patience{call.request, campaign_wait_seconds}; !patience.over();) {
    std::optional<Campaign> campaign = co_await read_campaign(call.control, call.request.path[2]);
    if (!campaign) co_return not_committed();
    if (campaign->version == 0) co_return no_such_campaign(campaign->id);
    const Json json = campaign_json(*campaign, call.control->wall());
    is_cancelled = campaign->stage == Campaign::Stage::cancelled;
    if (is_cancelled) {
      if (is_withdrawn(*campaign)) {
        HttpResponse response = co_await answer_with_totals(&call, std::move(*campaign));
        co_return response;
      }
      co_await Patience::pause();
      continue;
    }
    if (!campaign->can_be_cancelled()) {
      co_return refuse(409,
                       "the campaign cannot be cancelled, it is " + json.at("state").get<Bytes>());
    }
    campaign->stage = Campaign::Stage::cancelled;
    is_cancelled = co_await write_campaign(call.control, &*campaign);
    call.services->campaigns->wake();
    Decision decision;
    decision.campaigns.push_back(campaign->id);
    if (is_cancelled) co_await note_decision(call, std::move(decision));
  }
  if (!is_cancelled) co_return not_committed();
  co_return refuse(503,
                   "the campaign is cancelled, but some of its commands are not withdrawn yet and "
                   "can reach their devices; see naru status, and repeat the request");
}

// GET /v1/campaigns/ID/results?state=&health=&limit=&after=
Answer list_campaign_results(Call call) {
  const auto limit = number_parameter(call.request.query, "limit", {1, 1000, 100});
  if (!limit) co_return refuse(limit.error());
  const auto after = number_parameter(call.request.query, "after", {0, campaign_devices_max, 0});
  if (!after) co_return refuse(after.error());
  const Bytes state = text_parameter(call.request.query, "state");  // Empty for all.
  if (!state.empty() && state != "pending" && state != "erased" && !command_state(state)) {
    co_return refuse(400,
                     "state must be pending, erased or the state of a command, such as failed");
  }
  const Bytes health = text_parameter(call.request.query, "health");
  if (!health.empty() && std::ranges::count(rollout_health_names, health) == 0)
    co_return refuse(400, "health must be a column of a stage, such as unhealthy or silent");
  std::optional<HttpResponse> refusal = co_await resolve_chosen_campaign(&call);
  if (refusal) co_return std::move(*refusal);
  std::optional<Campaign> campaign = co_await read_campaign(call.control, call.request.path[2]);
  if (!campaign) co_return not_committed();
  if (campaign->version == 0) co_return no_such_campaign(campaign->id);
  if (!health.empty() && !campaign->rollout)
    co_return refuse(400, "only a campaign with stages has health");

  std::uint64_t place = *after;
  Json body;
  Json& list = body["results"] = Json::array();
  const auto wants_more = [&] { return place < campaign->devices && list.size() < *limit; };
  for (std::size_t reads = 0; reads < reads_per_page && wants_more(); ++reads) {
    const std::optional<std::vector<Bytes>> devices =
        co_await read_campaign_devices(call.control, campaign->id, place, results_per_read);
    if (!devices) co_return not_committed();
    CommandBatch batch{CommandBatch::Action::read, campaign->command_id(), {}, *devices};
    const std::optional<CommandOutcomes> outcomes =
        co_await apply_batch(call.control, std::move(batch));
    if (!outcomes) co_return lane_unreachable();
    std::optional<JudgedDevices> judged;
    if (campaign->rollout) {
      judged = co_await judge_devices(call.control, &*campaign, place, *devices, Judging::reasons);
      if (!judged) co_return lane_unreachable();
    }
    for (std::size_t i = 0; i < devices->size() && wants_more(); ++i, ++place) {
      Json result =
          result_json((*devices)[i], (*outcomes)[i], state_without_command(*campaign, place));
      if (judged) add_health(result, (*judged)[i]);
      if (!health.empty() && result["health"] != Json(health)) continue;
      if (state.empty() || result["state"] == Json(state)) list.push_back(std::move(result));
    }
  }
  body["next"] = place < campaign->devices ? Json(std::to_string(place)) : Json{};
  co_return reply(body);
}

}  // namespace naru::broker
