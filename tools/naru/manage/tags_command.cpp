// tools/naru/manage/tags_command.cpp
#include "tools/naru/manage/tags_command.hpp"

#include <CLI/CLI.hpp>

#include "broker/fleet/device/tag_change.hpp"
#include "broker/text/csv_table.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/file_argument.hpp"
#include "tools/naru/cli/known_names.hpp"

namespace naru::tools {
namespace {

constexpr Millis tag_import_time{300'000};

struct TagsOptions {
  std::string device, file;
  std::vector<std::string> tags;
  bool replaces = false, is_dry_run = false;
  Confirmation confirmation;
};

Outcome run_tags(ControlClient& broker, bool json, const TagsOptions& options) {
  ControlClient::Request request{.path = "/v1/devices/" + percent_encode(options.device) + "/tags"};
  std::string dropped;
  if (options.replaces || !options.tags.empty()) {
    const auto tags = parse_tag_arguments(options.tags);
    if (!tags) return tags.error();
    warn_if_unknown_device(broker, options.device);
    const auto before = options.replaces ? broker.get(request.path) : Result<Json>{Json{}};
    if (!before) return before.error();
    const Json old_tags = find_member(*before, "tags");
    for (const auto& [key, value] : old_tags.items()) {
      if (!tags->contains(key))
        dropped.append(" ").append(printable(key)).append("=").append(cell(value));
    }
    request.method = options.replaces ? "PUT" : "PATCH";
    request.body = json_text(Json{{"tags", *tags}});
  }
  if (!dropped.empty()) {
    const auto meant =
        options.confirmation.require(broker, "these tags would be removed:" + dropped);
    if (!meant) return meant.error();
  }
  const auto answer = broker.call(request);
  if (!answer) return answer.error();
  if (!dropped.empty()) print_error("removed:" + dropped);
  if (request.body.empty() && answer->at("tags").empty()) suggest_device(broker, options.device);
  if (json) {
    print_json(*answer);
    return ExitCode::done;
  }
  Table table{Table::Row{"KEY", "VALUE"}};
  for (const auto& [key, value] : answer->at("tags").items()) table.add({key, cell(value)});
  print(table.text(output_shape(json)));
  return ExitCode::done;
}

// Prints a line for each removed tag and each unknown id that the broker has listed.
void print_import_details(const Json& answer, bool is_dry_run) {
  const auto print_rest = [&answer](const char* count, const Json& listed, const char* noun) {
    const auto all = answer.value(count, std::size_t{0});
    if (!listed.empty() && all > listed.size())
      print("and " + std::to_string(all - listed.size()) + " more " + noun + "\n");
  };
  const Json removals = find_member(answer, "removals"), ids = find_member(answer, "unknown_ids");
  for (const Json& removal : removals) {
    print((is_dry_run ? "would remove " : "removed ") + printable(member_cell(removal, "key")) +
          " from " + printable(member_cell(removal, "device")) + "\n");
  }
  print_rest("removed", removals, "tags");
  for (const Json& id : ids) print("unknown device " + printable(cell(id)) + "\n");
  print_rest("unknown", ids, "unknown devices");
}

Outcome import_tags(ControlClient& broker, bool json, const TagsOptions& options) {
  auto saved = read_file(options.file);
  if (!saved) return saved.error();
  const auto answer =
      broker.call({.method = "POST",
                   .path = options.is_dry_run ? "/v1/tags?dry_run=true" : "/v1/tags",
                   .body = std::move(*saved),
                   .limit = tag_import_time});
  if (!answer) return Error{answer.error().code, options.file + ": " + answer.error().text};
  if (json) {
    print_json(*answer);
    return ExitCode::done;
  }
  print((options.is_dry_run ? "would change " : "changed ") + member_cell(*answer, "changed") +
        " of " + member_cell(*answer, "devices") +
        " devices; new to the broker: " + member_cell(*answer, "unknown") +
        "; keys: " + broker::list_cells(answer->at("keys").get<std::vector<std::string>>()) + "\n");
  print_import_details(*answer, options.is_dry_run);
  return ExitCode::done;
}

}  // namespace

Result<Json> parse_tag_arguments(const std::vector<std::string>& arguments) {
  std::vector<broker::DeviceTag> tags;
  Json object = Json::object();
  for (const std::string& argument : arguments) {
    auto tag = broker::parse_tag(argument);
    if (!tag) return tag.error();
    object[tag->key] = tag->value;
    tags.push_back(std::move(*tag));
  }
  if (const auto checked = broker::check_tags(tags); !checked) return checked.error();
  return object;
}

void add_tags_commands(CLI::App& devices, Invocation& invocation) {
  const auto options = std::make_shared<TagsOptions>();
  CLI::App& tags =
      add_api_command(devices, invocation,
                      {"tags", "Show or change the tags of a device",
                       "devices tags car-0001 depot=north", with_options(run_tags, options)});
  add_required(tags, "device", options->device, "The device's client id");
  tags.add_option("tags", options->tags, "Set these tags; an empty value removes one")
      ->type_name("KEY=VALUE");
  tags.add_flag("--replace", options->replaces, "Remove all other tags");
  options->confirmation.add_flag(tags);

  CLI::App& sheet = add_api_command(
      devices, invocation,
      {"import-tags", "Set the tags of many devices from a spreadsheet",
       "devices import-tags cars.csv --dry-run", with_options(import_tags, options)});
  add_required(sheet, "file", options->file,
               "CSV with a column 'device', and a column for each tag");
  sheet.add_flag("--dry-run", options->is_dry_run, "Check the file, and change nothing");
}

}  // namespace naru::tools
