// tools/naru/manage/campaign_command.cpp: starts and follows campaigns, and `naru campaign`.
#include "tools/naru/manage/campaign_command.hpp"

#include <cstdio>
#include <thread>

#include <unistd.h>
#include <CLI/CLI.hpp>

#include "broker/text/csv_table.hpp"
#include "storage/base/options.hpp"
#include "tools/naru/cli/absence.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/cli/unknown_outcome.hpp"
#include "tools/naru/manage/device_list.hpp"
#include "tools/naru/manage/record_loss.hpp"
#include "tools/naru/manage/tags_command.hpp"

namespace naru::tools {
namespace {

constexpr Millis progress_interval{300};
constexpr std::uint64_t bar_cells = 30;

struct CampaignChoice {
  std::string id, state, health;
  bool waits = false;
};

std::string campaign_path(const std::string& id) { return "/v1/campaigns/" + percent_encode(id); }

std::uint64_t total_of(const Json& campaign, std::string_view state) {
  return campaign.at("totals").value(std::string{state}, std::uint64_t{0});
}

// "[######------] 120/400  118 succeeded, 1 failed, 1 expired  running"
std::string progress_line(const Json& campaign) {
  const auto devices = campaign.at("devices").get<std::uint64_t>();
  std::uint64_t ended = total_of(campaign, "cancelled") + total_of(campaign, "superseded");
  std::string results;
  for (const std::string_view state : {"succeeded", "failed", "rejected", "expired"}) {
    const std::uint64_t total = total_of(campaign, state);
    ended = std::min(devices, ended + total);
    if (total == 0 && state != "succeeded" && state != "failed") continue;
    results.append(results.empty() ? "" : ", ").append(std::to_string(total) + " ").append(state);
  }
  const Json reason = find_member(campaign, "rollout.reason");
  const auto filled =
      static_cast<std::size_t>(ended * bar_cells / std::max<std::uint64_t>(devices, 1));
  return "[" + std::string(filled, '#') + std::string(bar_cells - filled, '-') + "] " +
         std::to_string(ended) + "/" + std::to_string(devices) + "  " + results + "  " +
         member_cell(campaign, "state") + (reason.is_null() ? "" : ": " + cell(reason));
}

// "stage 1: 20 devices", on a line for each. Empty for a campaign without stages.
std::string stage_sizes_text(const Json& campaign) {
  std::string text;
  std::size_t number = 0;
  for (const Json& stage : find_member(campaign, "rollout.stages"))
    text += "stage " + std::to_string(++number) + ": " + count_text(stage.at("devices"), "device") +
            "\n";
  return text;
}

// A terminal gets one line that is redrawn; anything else a line for each change.
Outcome follow_campaign(ControlClient& broker, Json campaign, bool json, Instant deadline) {
  const bool redraws = output_shape(json) == Shape::aligned;
  const std::string id = campaign.at("id").get<std::string>();
  Absence absence;
  for (std::string shown;; std::this_thread::sleep_for(progress_interval)) {
    const bool has_ended = !campaign.at("ended_at").is_null();
    const bool is_paused = campaign.at("state") == Json("paused");
    const bool is_last = has_ended || is_paused || SystemClock{}.now() >= deadline;
    const std::string line = json ? json_text(campaign) : progress_line(campaign);
    if (redraws) {
      std::printf("\r%s\x1b[K%s", line.c_str(), is_last ? "\n" : "");
      std::fflush(stdout);
    } else if (std::exchange(shown, line) != line) {
      print(line + "\n");
    }
    if (has_ended) {
      print_warnings(campaign);
      return Json(total_of(campaign, "succeeded")) == campaign.at("devices") ? ExitCode::done
                                                                             : ExitCode::not_done;
    }
    if (is_paused) return ExitCode::not_done;
    if (is_last)
      return Error{
          Errc::refused,
          "the campaign goes on, and the wait timed out; see `naru campaign show " + id + "`"};
    auto next = broker.get(campaign_path(id));
    // A cluster answers 503 while the record set changes its leader.
    if (!next && next.error().code == Errc::busy) continue;
    if (!next && absence.outlast(next.error(), deadline)) continue;
    if (!next) return next.error();
    absence.over();
    campaign = std::move(*next);
  }
}

Result<Json> post_campaign(ControlClient& broker, Json& body, bool is_dry_run) {
  body["dry_run"] = is_dry_run;
  auto answer = broker.call({.method = "POST",
                             .path = "/v1/campaigns",
                             .body = json_text(body),
                             .limit = cluster_change_time});
  if (answer || is_dry_run) return answer;
  return with_repeat_advice(answer.error(), "campaign", "naru campaign list", body);
}

void warn_of_unknown_devices(const Json& campaign) {
  const auto unknown = campaign.find("unknown_devices");
  if (unknown == campaign.end()) return;
  if (unknown->is_null()) {
    return print_error("the ids were not checked, because a node is unreachable or not upgraded");
  }
  print_error("no known device for " + std::to_string(unknown->size()) + " of " +
              member_cell(campaign, "devices") +
              " ids: " + broker::list_cells(unknown->get<std::vector<std::string>>()) +
              "; --dry-run --json lists all of them");
}

void warn_of_left_out(const Json& campaign) {
  if (campaign.value("left_out", std::uint64_t{0}) == 0) return;
  print_error("left out " + count_text(campaign.at("left_out"), "device") +
              " for which the condition is unknown; to select devices that lack a value, add "
              "`or FIELD is null` to --where");
}

// "4 devices: 'car-1', 'car-2', ..."
std::string preview_text(const Json& dry_run) {
  const auto ids = dry_run.value("preview", std::vector<std::string>{});
  std::string devices = count_text(find_member(dry_run, "devices"), "device");
  if (ids.empty()) return devices;
  const bool is_whole = Json(ids.size()) == dry_run.at("devices");
  return devices + (is_whole ? ": " : ", such as ") + broker::list_cells(ids);
}

// Returns the dry run, or the campaign that was started. Reports slips before it starts one.
Result<Json> review_and_post(ControlClient& broker, const CampaignOptions& options, Json body) {
  const bool reviews = options.is_dry_run || options.is_list || options.confirmation.is_needed();
  auto answer = post_campaign(broker, body, reviews);
  if (!answer) return answer;
  warn_of_unknown_devices(*answer);
  if (!options.where.empty()) warn_of_left_out(*answer);
  print_warnings(*answer);
  if (!reviews || options.is_dry_run) return answer;
  if (answer->contains("warnings") && answer->at("devices") != Json(0)) {
    const auto meant =
        options.confirmation.require(broker, in_quotes(member_cell(*answer, "command.name")) +
                                                 " would go to " + preview_text(*answer));
    if (!meant) return meant.error();
  }
  if (answer->contains("selection")) body["selection"] = answer->at("selection");
  return post_campaign(broker, body, false);
}

Result<WallMillis> parse_start(const std::string& text) {
  const WallMillis now = SystemClock{}.wall();
  if (!text.starts_with('+')) {
    auto time = parse_time(text, now);
    if (time) return time;
    return Error{Errc::invalid,
                 "--start " + in_quotes(text) +
                     " is not a valid time: use 2026-08-01T12:30:00Z, or +15m for a delay"};
  }
  const auto delay = parse_duration(text.substr(1));
  if (!delay) return delay.error();
  return now + static_cast<WallMillis>(delay->count());
}

Result<Json> campaign_body(const CampaignOptions& options, CampaignStart start) {
  Json body{{"id", find_member(start.command, "id")}};
  start.command.erase("id");
  body["command"] = std::move(start.command);
  if (options.is_list) {
    auto devices = read_device_list(start.target);
    if (!devices) return devices.error();
    body["devices"] = std::move(*devices);
  } else if (!start.target.empty()) {
    body["match"] = start.target;
  }
  if (!options.where.empty()) body["where"] = options.where;
  const auto tags = parse_tag_arguments(options.tags);
  if (!tags) return tags.error();
  if (!tags->empty()) body["tags"] = *tags;
  if (options.rate != 0) body["rate"] = options.rate;
  if (options.abort_percent != 0) body["abort"]["failed_percent"] = options.abort_percent;
  if (options.abort_min_results != 0) body["abort"]["min_results"] = options.abort_min_results;
  if (!options.start.empty()) {
    const auto time = parse_start(options.start);
    if (!time) return time.error();
    body["start_at"] = *time;
  }
  body.update(options.rollout.fields());
  body.update(start.fields);
  return body;
}

Outcome list_campaigns(ControlClient& broker, bool json) {
  return print_list_in(broker.get("/v1/campaigns"), "campaigns",
                       {{"ID", "id"},
                        {"COMMAND", "command.name"},
                        {"STATE", "state"},
                        {"DEVICES", "devices"},
                        {"SUCCEEDED", "totals.succeeded"},
                        {"START", "start_at"}},
                       json);
}

Outcome print_campaign(const Result<Json>& campaign, bool json) {
  if (!campaign) return with_remedy(campaign.error(), "`naru campaign list` lists them");
  const std::string stages = output_shape(json) == Shape::aligned ? stages_text(*campaign) : "";
  Json shown = *campaign;
  if (!stages.empty()) {
    for (const char* const name : {"stages", "reason", "soak_until"}) shown["rollout"].erase(name);
  } else if (!json && find_member(shown, "rollout").is_null()) {
    for (const char* const name : {"rollout", "firmware"}) shown.erase(name);
  }
  print_object(shown, json);
  if (!stages.empty()) print("\n" + stages);
  return ExitCode::done;
}

Outcome show_campaign(ControlClient& broker, bool json, const CampaignChoice& choice) {
  const auto campaign = broker.get(campaign_path(choice.id));
  if (!campaign || !choice.waits) return print_campaign(campaign, json);
  return follow_campaign(broker, *campaign, json, Instant::never());
}

Outcome cancel_campaign(ControlClient& broker, bool json, const CampaignChoice& choice) {
  return print_campaign(
      broker.call(
          {.method = "DELETE", .path = campaign_path(choice.id), .limit = cluster_change_time}),
      json);
}

template <bool pauses>
Outcome change_pause(ControlClient& broker, bool json, const CampaignChoice& choice) {
  const std::string path = campaign_path(choice.id) + (pauses ? "/pause" : "/resume");
  return print_campaign(broker.call({.method = "POST", .path = path, .limit = cluster_change_time}),
                        json);
}

Outcome list_results(ControlClient& broker, bool json, const CampaignChoice& choice) {
  std::string path =
      campaign_path(choice.id) + "/results?state=" + percent_encode(choice.state) + "&";
  if (!choice.health.empty()) {
    path += "health=" + percent_encode(choice.health) + "&";
    return print_pages(broker, {.path = path, .name = "results"},
                       {{"DEVICE", "device"},
                        {"STATE", "state"},
                        {"SINCE", "at"},
                        {"REASON", "health_reason"},
                        {"RESULT", "result"}},
                       json);
  }
  return print_pages(
      broker, {.path = path, .name = "results"},
      {{"DEVICE", "device"}, {"STATE", "state"}, {"SINCE", "at"}, {"RESULT", "result"}}, json);
}

}  // namespace

void add_campaign_options(CLI::App& send, CampaignOptions& options) {
  CLI::Option* const list = send.add_flag(
      "--list", options.is_list, "Start a campaign: DEVICE is a file with one id on each line");
  send.add_flag("--match", options.is_pattern,
                "Start a campaign: DEVICE is a pattern, in which * is any text")
      ->excludes(list);
  add_selection_options(send, options, list);
  add_pace_options(send, options);
}

void add_selection_options(CLI::App& send, CampaignOptions& options, CLI::Option* list) {
  add_nonempty(send, "--where", "CONDITION", options.where,
               "Like --match, but only for devices whose reported state satisfies this")
      ->excludes(list);
  send.add_option("--tag", options.tags,
                  "Like --match, but only for devices with this tag; can be repeated")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false)
      ->check(refuse_empty)
      ->excludes(list);
}

void add_pace_options(CLI::App& send, CampaignOptions& options) {
  options.rollout.add_flags(send);
  add_nonempty(send, "--start", "TIME", options.start,
               "Start the campaign at this time, or after a delay such as +10m");
  send.add_option("--rate", options.rate, "Send to at most this many devices a second")
      ->check(CLI::Range(1, 1'000'000));
  CLI::Option* const abort = send.add_option("--abort-percent", options.abort_percent,
                                             "Abort when this share of the results are failures")
                                 ->check(CLI::Range(1, 100));
  send.add_option("--abort-after", options.abort_min_results,
                  "Wait for this many results before aborting (default: 1)")
      ->check(CLI::Range(1, 1'500'000))
      ->needs(abort);
  send.add_flag("--dry-run", options.is_dry_run,
                "Print how many devices the campaign would reach, and send nothing");
  options.confirmation.add_flag(send);
}

Result<void> check_campaign(ControlClient& broker, const CampaignOptions& options,
                            CampaignStart start) {
  auto body = campaign_body(options, std::move(start));
  const Result<Json> answer = body ? post_campaign(broker, *body, true) : body;
  return answer ? Result<void>{} : answer.error();
}

Outcome start_campaign(ControlClient& broker, const CampaignOptions& options,
                       const CampaignStart& start) {
  auto body = campaign_body(options, start);
  if (!body) return body.error();
  const auto campaign = review_and_post(broker, options, std::move(*body));
  if (!campaign) return campaign.error();
  const std::string id = member_cell(*campaign, "id"), devices = member_cell(*campaign, "devices");
  const std::string state = member_cell(*campaign, "state");
  if (!options.is_dry_run && (state == "completed" || state == "cancelled" || state == "aborted")) {
    print_error("campaign " + id + " is already " + state +
                ", so nothing new is sent; a new campaign needs another --id");
  }
  const bool is_aligned = output_shape(start.json) == Shape::aligned;
  const bool has_stages = !find_member(*campaign, "rollout").is_null();
  // A rollout can take days.
  if (!options.is_dry_run && (start.waits || (is_aligned && !has_stages))) {
    if (!start.json)
      print_error("campaign " + id +
                  " goes on if you interrupt this; `naru campaign cancel` stops it");
    return follow_campaign(broker, *campaign, start.json, start.deadline);
  }
  if (is_aligned) {
    print(preview_text(*campaign) + "\n" + stage_sizes_text(*campaign));
    if (!options.is_dry_run) print("`naru campaign show " + id + "` shows its progress\n");
    return ExitCode::done;
  }
  print_answer(*campaign, start.json,
               options.is_dry_run ? devices + "\n" + stage_sizes_text(*campaign)
                                  : id + "\t" + devices + "\n");
  return ExitCode::done;
}

void add_campaign_command(CLI::App& app, Invocation& invocation) {
  CLI::App& group = add_command_group(
      app, "campaign", "Track or cancel the campaigns that `cmd send` starts", "campaign list");
  const auto choice = std::make_shared<CampaignChoice>();
  const auto add = [&](const char* name, const char* help, const char* example,
                       auto run) -> CLI::App& {
    CLI::App& command =
        add_api_command(group, invocation, {name, help, example, with_options(run, choice)});
    add_required(command, "id", choice->id, "The campaign's id");
    return command;
  };
  add_api_command(group, invocation,
                  {"list", "List campaigns, newest first", "campaign list", list_campaigns});
  add("show", "Show a campaign and its totals", "campaign show night-lock --wait", show_campaign)
      .add_flag("--wait", choice->waits,
                "Show its progress until it ends; exit 0 if every command succeeded, 1 if not");
  CLI::App& results = add("results", "List the result of each device",
                          "campaign results night-lock --state failed", list_results);
  results.add_option("--state", choice->state,
                     "List only commands in this state, or pending devices");
  add_nonempty(
      results, "--health", "NAME", choice->health,
      "List only the devices in this column of a stage, such as unhealthy, with the reason");
  add("pause", "Hold a campaign with stages, and its commands that have not begun",
      "campaign pause gw-142", change_pause<true>);
  add("resume", "Continue a paused campaign, and accept its bad devices so far",
      "campaign resume gw-142", change_pause<false>);
  add("cancel", "Stop a campaign, and cancel its undelivered commands",
      "campaign cancel night-lock", cancel_campaign);
}

}  // namespace naru::tools
