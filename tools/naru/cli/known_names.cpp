// tools/naru/cli/known_names.cpp
#include "tools/naru/cli/known_names.hpp"

#include "broker/text/ascii_case.hpp"
#include "storage/base/options.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/pages.hpp"

namespace naru::tools {
namespace {

std::vector<std::string_view> names_in(const Json& list, const char* field) {
  std::vector<std::string_view> names;
  for (const Json& each : list) names.emplace_back(each.at(field).get_ref<const std::string&>());
  return names;
}

}  // namespace

void warn_if_unknown_device(ControlClient& broker, const std::string& device) {
  if (device.empty()) return;
  const auto found = broker.get("/v1/devices/" + percent_encode(device));
  if (found || found.error().code != Errc::not_found) return;
  const bool names_many = device.find_first_of("*,") != std::string::npos;
  print_error("no device " + in_quotes(device) + " is known" +
              (names_many ? "; this is read as one id, not as a pattern or a list" : ""));
  suggest_device(broker, device);
}

bool warn_of_unknown_names(ControlClient& broker, const std::string& subject,
                           const std::string& condition) {
  if (condition.empty()) return false;
  const auto checked = broker.get("/v1/unknown-names?where=" + percent_encode(condition));
  // The caller's own request reports an invalid condition.
  if (!checked && checked.error().code != Errc::invalid) {
    print_error(subject + ": its names and values were not checked: " + checked.error().text);
    return true;
  }
  const Json warnings = checked ? find_member(*checked, "warnings") : Json{};
  for (const Json& each : warnings) {
    const std::string text = cell(each);
    print_error(subject + text.substr(std::min(text.find(':'), text.size())));
  }
  return !warnings.empty();
}

void suggest_device(ControlClient& broker, const std::string& device) {
  constexpr std::size_t shown_max = 4;
  const std::string word = percent_encode(device);
  for (const char* const search : {"near", "find"}) {
    const auto found =
        collect_pages(broker, {.path = std::string{"/v1/devices?"} + search + "=" + word + "&",
                               .name = "devices",
                               .limit = 500});
    if (!found) return;
    std::vector<std::string_view> names = names_in(*found, "id");
    if (std::ranges::count(names, device) != 0) return;
    const auto in_other_case = std::ranges::find_if(names, [&](std::string_view id) {
      return std::ranges::equal(id, device, {}, broker::lower_letter, broker::lower_letter);
    });
    if (in_other_case != names.end()) names = {*in_other_case};
    names.resize(std::min(names.size(), shown_max));
    std::string ids;
    for (const std::string_view id : names)
      ids.append(ids.empty() ? "" : " or ").append(in_quotes(id));
    if (!ids.empty()) return print_error("did you mean " + ids + "?");
  }
}

void warn_if_undefined(ControlClient& broker, const std::string& collection,
                       const std::string& name) {
  if (name.empty()) return;
  const auto answer = broker.get("/v1/" + collection);
  if (!answer) return;
  const Json definitions = find_member(*answer, collection);
  const std::vector<std::string_view> names = names_in(definitions, "name");
  const std::string_view near = find_nearest(name, names);
  if (near == name) return;
  print_error("none of the " + collection + " is named " + in_quotes(name) +
              (near.empty() ? "" : "; did you mean " + in_quotes(near) + "?"));
}

std::string describe_refusal(ControlClient& broker, const std::string& client_id) {
  const auto answer = broker.get("/v1/clients/" + percent_encode(client_id) + "/refusal");
  const Json refusal = answer ? find_member(*answer, "refusal") : Json{};
  if (!refusal.is_object()) return {};
  return "A connection with this id was last refused at " + time_cell(refusal, "at") + ", from " +
         member_cell(refusal, "address") + " (" + member_cell(refusal, "count") +
         " in all): " + member_cell(refusal, "cause") + ".";
}

void warn_of_asterisk(const std::string& filter) {
  if (filter.find('*') == std::string::npos) return;
  print_error("* is not a wildcard in " + in_quotes(filter) +
              "; MQTT has + for one level, and # for the rest");
}

}  // namespace naru::tools
