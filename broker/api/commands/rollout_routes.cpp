// broker/api/commands/rollout_routes.cpp
//
// Pausing and resuming a rollout, and what a new rollout needs beyond a campaign. These run on the
// node that leads the record set.
#include "broker/api/commands/rollout_routes.hpp"

#include <unordered_set>

#include <nlohmann/json.hpp>

#include "broker/api/commands/command_routes.hpp"
#include "broker/calls/control.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/campaigns/campaign_runner.hpp"
#include "broker/services/campaigns/rollout_calls.hpp"
#include "broker/services/campaigns/rollout_request.hpp"
#include "broker/services/devices/device_filter.hpp"
#include "broker/services/firmware/firmware_catalogue.hpp"
#include "broker/services/set/service_set.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t pause_wait_seconds = 10;

awaitable<std::optional<HttpResponse>> resolve_firmware(const Call* call, CampaignPlan* plan,
                                                        FirmwareImage image) {
  if (call->services->firmware == nullptr)
    co_return refuse(409, "firmware is not turned on; set firmware_url on every node, and restart");
  const bool is_current = co_await call->mirror->refresh();
  if (!is_current) co_return not_committed();
  const std::optional<FirmwareFile> file = find_firmware(*call->mirror->records(), image);
  if (!file || file->key.empty()) {
    co_return refuse(409, "the catalogue has no file " + image.name + ' ' + image.version +
                              "; see naru firmware list");
  }
  set_firmware_payload(*plan, *file);
  co_return std::nullopt;
}

// A rollback is as unsafe on a moving car as the update was.
void inherit_guard(CampaignPlan& plan, const CampaignPlan& earlier) {
  Json command = parse_json(plan.command).value_or(Json::object());
  const Json from = parse_json(earlier.command).value_or(Json::object());
  if (command.contains("guard") || !from.contains("guard")) return;
  command["guard"] = from.at("guard");
  plan.command = dump(command);
}

awaitable<std::optional<HttpResponse>> resolve_reached(Control* control, CampaignRequest* request) {
  std::optional<Campaign> earlier = co_await read_campaign(control, request->reached_by);
  if (!earlier) co_return not_committed();
  const Bytes title = "campaign '" + earlier->id.substr(0, 80) + "'";
  if (earlier->version == 0) co_return refuse(409, "reached_by: there is no " + title);
  if (earlier->can_be_cancelled() && !request->is_dry_run)
    co_return refuse(409, "the " + title + " can reach further devices; cancel it first");
  if (request->firmware) inherit_guard(request->plan, earlier->plan);
  std::optional<std::vector<Bytes>> devices =
      co_await find_reached_devices(control, std::move(*earlier));
  if (!devices) co_return not_committed();
  if (devices->empty() && !request->is_dry_run)
    co_return refuse(
        409, "the " + title + " has reached no device, or each has a later command of its group");
  request->devices = std::move(*devices);
  co_return std::nullopt;
}

Answer change_pause(Call call, bool pauses) {
  std::optional<HttpResponse> refusal = co_await resolve_chosen_campaign(&call);
  if (refusal) co_return std::move(*refusal);
  bool is_stored = false;
  // The runner's own writes can come between the read and the write.
  for (const Patience patience{call.request, pause_wait_seconds}; !patience.over();) {
    std::optional<Campaign> campaign = co_await read_campaign(call.control, call.request.path[2]);
    if (!campaign) co_return not_committed();
    if (campaign->version == 0) co_return no_such_campaign(campaign->id);
    const Json json = campaign_json(*campaign, call.control->wall());
    if (!campaign->rollout)
      co_return refuse(409, "only a campaign with stages can pause; cancel this one instead");
    if (campaign->stage != Campaign::Stage::running)
      co_return refuse(409, "the campaign is " + json.at("state").get<Bytes>());
    Rollout& rollout = *campaign->rollout;
    // A rollout that halts again at once must not be resumed a second time.
    if (!is_stored && (pauses ? rollout.pause() : rollout.resume())) {
      is_stored = co_await write_rollout(call.control, &*campaign);
      call.services->campaigns->wake();
      continue;
    }
    is_stored = true;
    const bool is_waiting = pauses && call.control->wall() >= campaign->plan.start_at &&
                            rollout.followed != Rollout::all_followed;
    if (!is_waiting) co_return reply(json);
    co_await Patience::pause();
  }
  if (!is_stored) co_return not_committed();
  co_return refuse(503,
                   "the campaign is paused, but some of its commands are not held yet and can "
                   "reach their devices; see naru status, and repeat the request");
}

}  // namespace

awaitable<std::optional<HttpResponse>> resolve_rollout(const Call* call, CampaignRequest* request) {
  std::optional<HttpResponse> refusal;
  if (request->rollout) {
    refusal = co_await refuse_unknown_zones(call->control, request->rollout->healthy);
  }
  if (!refusal && request->firmware) {
    refusal = co_await resolve_firmware(call, &request->plan, *request->firmware);
  }
  if (!refusal && !request->reached_by.empty()) {
    refusal = co_await resolve_reached(call->control, request);
  }
  co_return refusal;
}

awaitable<std::optional<HttpResponse>> refuse_undone_rollout(Control* control,
                                                             const CampaignRequest* request,
                                                             const std::vector<Bytes>* devices) {
  if (!request->firmware) co_return std::nullopt;
  const std::optional<StoredCampaigns> stored = co_await peek_campaigns(control);
  if (!stored) co_return not_committed();
  const std::unordered_set<BytesView> selected(devices->begin(), devices->end());
  for (const Campaign& earlier : stored->campaigns) {
    const std::optional<FirmwareImage> image = firmware_of(earlier.plan);
    if (!earlier.can_be_cancelled() || earlier.id == request->reached_by || !image ||
        image->name != request->firmware->name || image->version == request->firmware->version)
      continue;
    for (std::uint64_t place = earlier.sent; place < earlier.devices;) {
      const std::optional<std::vector<Bytes>> pending =
          co_await read_campaign_devices(control, earlier.id, place, campaign_chunk_devices);
      if (!pending) co_return not_committed();
      place += pending->size();
      for (const Bytes& device : *pending) {
        if (!selected.contains(device)) continue;
        co_return refuse(409, "the rollout '" + earlier.id + "' has yet to send " + image->version +
                                  " to '" + device +
                                  "', which would replace this version; cancel that rollout first");
      }
    }
  }
  co_return std::nullopt;
}

// POST /v1/campaigns/ID/pause
Answer pause_campaign(Call call) { return change_pause(std::move(call), true); }

// POST /v1/campaigns/ID/resume
Answer resume_campaign(Call call) { return change_pause(std::move(call), false); }

}  // namespace naru::broker
