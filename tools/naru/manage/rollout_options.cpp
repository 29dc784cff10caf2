// tools/naru/manage/rollout_options.cpp
#include "tools/naru/manage/rollout_options.hpp"

#include <CLI/CLI.hpp>

#include "broker/text/take_until.hpp"
#include "storage/base/options.hpp"
#include "tools/naru/cli/seconds_option.hpp"
#include "tools/naru/cli/time_argument.hpp"

namespace naru::tools {

void RolloutOptions::add_flags(CLI::App& command) {
  constexpr std::uint64_t month_seconds = std::uint64_t{30} * 86'400;
  add_nonempty(command, "--stages", "LIST", stages,
               "Reach growing shares or numbers of the devices, such as 1%,10%,100%");
  command.add_option("--soak", soak_s, "Wait this long after a stage has enough results")
      ->type_name("DURATION")
      ->transform(seconds_between(0, month_seconds));
  add_nonempty(command, "--healthy", "CONDITION", healthy,
               "What a device's reports must satisfy after its command has succeeded (default for "
               "firmware: it reports the new version)");
  command
      .add_option("--report-within", report_within_s,
                  "The time that a device has for those reports (default: 1h)")
      ->type_name("DURATION")
      ->transform(seconds_between(1, month_seconds));
  command
      .add_option("--enough-percent", enough_percent,
                  "The share of a stage's reached devices that needs a result (default: 80)")
      ->check(CLI::Range(1, 100));
  command
      .add_option("--pause-percent", pause_percent,
                  "Pause when this share of them is failed, unhealthy or silent (default: 10)")
      ->check(CLI::Range(1, 100));
}

Json RolloutOptions::fields() const {
  Json body = Json::object();
  for (BytesView rest = stages; !rest.empty();)
    body["stages"].push_back(trim(broker::take_until(rest, ',')));
  if (!healthy.empty()) body["healthy"] = healthy;
  for (const auto& [name, value] :
       {std::pair{"soak_s", soak_s}, std::pair{"report_within_s", report_within_s},
        std::pair{"enough_percent", enough_percent}, std::pair{"pause_percent", pause_percent}}) {
    if (value != 0) body[name] = value;
  }
  return body;
}

std::string stages_text(const Json& campaign) {
  const Json rollout = find_member(campaign, "rollout");
  if (rollout.is_null()) return {};
  Table table{{"STAGE", "DEVICES", "PENDING", "OFFLINE", "IN PROGRESS", "UNCONFIRMED", "HEALTHY",
               "UNHEALTHY", "SILENT", "FAILED", "SKIPPED"}};
  std::size_t number = 0;
  for (const Json& stage : rollout.at("stages")) {
    Table::Row row{std::to_string(++number)};
    for (const char* const name : {"devices", "pending", "offline", "in_progress", "unconfirmed",
                                   "healthy", "unhealthy", "silent", "failed", "skipped"})
      row.push_back(member_cell(stage, name));
    table.add(std::move(row));
  }
  std::string text = table.text(Shape::aligned);
  if (rollout.at("reason").is_null()) return text;
  text += member_cell(campaign, "state") + ": " + member_cell(rollout, "reason");
  if (!rollout.at("soak_until").is_null())
    text += "; its soak ends at " + time_cell(rollout, "soak_until");
  const Json& open = rollout.at("stages").at(rollout.at("stage").get<std::size_t>() - 1);
  const std::string waiting = open.at("in_progress") != Json(0) ? "in_progress" : "offline";
  if (member_cell(campaign, "state") == "running" && open.at(waiting) != Json(0))
    text +=
        "\n`naru campaign results ID --health " + waiting + "` says what each device waits for.";
  return text + "\n";
}

}  // namespace naru::tools
