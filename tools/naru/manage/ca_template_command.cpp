// tools/naru/manage/ca_template_command.cpp
#include "tools/naru/manage/ca_template_command.hpp"

#include <CLI/CLI.hpp>

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/seconds_option.hpp"
#include "tools/naru/manage/option_edit.hpp"

namespace naru::tools {
namespace {

struct TemplateOptions {
  std::string name, device_name, configuration;
  std::vector<std::string> acl;
  std::uint64_t lifetime_s = 0;
  OptionEdit edit;

  std::string path() const { return "/v1/ca/templates/" + percent_encode(name); }
};

Outcome report_template(ControlClient& broker, bool json, const std::string& name,
                        const Result<Json>& answer) {
  if (!answer) return with_remedy(answer.error(), "`naru ca template list` lists them");
  print_answer(*answer, json,
               "template " + name + (answer->contains("deleted") ? " is deleted\n" : " is set\n"));
  warn_of_unreached_nodes(broker, *answer);
  return ExitCode::done;
}

Result<StoredOptions> read_template(ControlClient& broker, const std::string& name) {
  const auto all = collect_pages(
      broker,
      {.path = "/v1/ca/templates?with_version=true&", .name = "templates", .page_max = 200});
  if (!all) return all.error();
  for (const Json& each : *all) {
    if (find_member(each, "name") == Json(name)) return stored_options_in(each);
  }
  return StoredOptions{};  // Without a version, because 0.5.0 refuses `if_version` here.
}

Outcome set_template(ControlClient& broker, bool json, const TemplateOptions& options) {
  Json named = Json::object();
  if (!options.acl.empty()) named["acl"] = options.acl;
  if (!options.device_name.empty()) named["device_name"] = options.device_name;
  if (options.lifetime_s != 0) named["lifetime_s"] = options.lifetime_s;
  if (!options.configuration.empty()) {
    auto values = read_json(options.configuration);
    if (!values)
      return Error{Errc::invalid, R"(--configuration must be JSON, such as '{"region":"eu"}')"};
    named["configuration"] = std::move(*values);
  }
  const EditTarget target{options.path(), [&] { return read_template(broker, options.name); }};
  return report_template(broker, json, options.name,
                         save_edit(broker, target, options.edit, named));
}

Outcome delete_template(ControlClient& broker, bool json, const TemplateOptions& options) {
  return report_template(
      broker, json, options.name,
      broker.call({.method = "DELETE", .path = options.path(), .limit = cluster_change_time}));
}

Outcome list_templates(ControlClient& broker, bool json) {
  return print_pages(broker, {.path = "/v1/ca/templates?", .name = "templates", .page_max = 200},
                     {{"NAME", "name"},
                      {"DEVICE NAME", "device_name"},
                      {"LIFETIME (S)", "lifetime_s"},
                      {"ACL", "acl"}},
                     json);
}

}  // namespace

void add_ca_template_command(CLI::App& ca, Invocation& invocation) {
  CLI::App& group = add_command_group(ca, "template", "Set, list or delete provisioning templates",
                                      "ca template list");
  const auto options = std::make_shared<TemplateOptions>();
  const auto add_name = [&](CLI::App& command) {
    add_required(command, "name", options->name, "Name of the template");
  };
  CLI::App& set = add_api_command(
      group, invocation,
      {"set", "Create or change a template; its devices get the new permissions at once",
       "ca template set car --acl 'readwrite cars/%u/#' --device-name 'car-${vin}'",
       with_options(set_template, options)});
  add_name(set);
  set.add_option(
         "--acl", options->acl,
         "A pattern as in acl_file, with its access; repeat for more (required to create it)")
      ->type_name("PATTERN")
      ->allow_extra_args(false);
  add_nonempty(
      set, "--device-name", "PATTERN", options->device_name,
      "Name of a device that a claim provisions; ${X} is its parameter X (default: ${name})");
  set.add_option("--lifetime", options->lifetime_s, "Lifetime of its certificates (default: 3650d)")
      ->type_name("DURATION")
      ->transform(seconds_between(1, most_seconds));
  add_nonempty(set, "--configuration", "JSON", options->configuration,
               "An object of strings that a device gets with its certificate");
  options->edit.add_flags(set, {{"acl", {"acl"}, true},
                                {"device-name", {"device_name"}},
                                {"lifetime", {"lifetime_s"}},
                                {"configuration", {"configuration"}}});
  add_api_command(group, invocation,
                  {"list", "List templates", "ca template list --json", list_templates});
  add_name(add_api_command(group, invocation,
                           {"delete", "Delete a template that is not in use",
                            "ca template delete car", with_options(delete_template, options)}));
}

}  // namespace naru::tools
