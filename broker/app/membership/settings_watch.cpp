#include "broker/app/membership/settings_watch.hpp"

#include <optional>
#include <utility>

#include <nlohmann/json.hpp>

#include "broker/calls/all_nodes.hpp"
#include "broker/config/shared_settings.hpp"
#include "broker/net/http/json_text.hpp"
#include "storage/base/build_name.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

// Reads a response to GET /v1/nodes. Returns nothing for a release that sends no digests.
std::optional<SettingDigests> digests_in(const Json& body, const SettingDigests& own) {
  if (!body.contains("settings")) return std::nullopt;
  SettingDigests digests;
  for (const auto& [name, digest] : body.at("settings").items()) {
    if (digest.is_string()) digests[name] = digest.get<std::string>();
  }
  if (!body.contains("packaged_settings")) {  // Release 0.5.0.
    for (const auto& [name, digest] : own) {
      const auto theirs = digests.find(name);
      const std::string_view their_digest =
          theirs == digests.end() ? "" : BytesView{theirs->second};
      if (digest == packaged_digest && their_digest == earlier_packaged_digest(name))
        digests[name] = digest;
    }
    return digests;
  }
  for (const Json& name : body.at("packaged_settings")) {
    if (name.is_string()) digests[name.get<std::string>()] = packaged_digest;
  }
  return digests;
}

MemberDetails details_in(const Json& body) {
  MemberDetails details;
  if (!body.is_object()) return details;
  details.problems = body.value("own_problems", details.problems);
  details.warnings = body.value("own_warnings", details.warnings);
  for (const Json& node : body.value("nodes", Json::array())) {
    if (node.value("state", "") != "self") continue;
    details.version = node.value("version", "");
    details.name = node.value("name", "");
    if (!node.contains("usage")) continue;
    details.usage.emplace().each_field([&](const char* name, std::uint64_t& value) {
      value = node.at("usage").value(name, value);
    });
  }
  return details;
}

}  // namespace

void SettingsWatch::set_own(SettingDigests digests) {
  const std::lock_guard lock{mutex_};
  own_ = std::move(digests);
}

awaitable<void> SettingsWatch::compare(Control* control) {
  const std::vector<MemberFacts> members = control->members();
  for (const MemberFacts& member : members) {
    if (member.state == "self" && !is_in_minority(members)) {
      const std::lock_guard lock{mutex_};
      rejected_before_ = member.refused_datagrams;
    }
    if (!member.linked) continue;
    const HttpResponse response =
        co_await call_node(control, member.number, make_request("GET", "/v1/nodes"));
    take_response(member.number, response.body);
  }
}

void SettingsWatch::take_response(std::uint16_t member, std::string_view text) {
  const Json body = parse_json(text).value_or(Json{});
  const auto theirs = [&] {
    const std::lock_guard lock{mutex_};
    return digests_in(body, own_);
  }();
  if (theirs) set_differences(member, *theirs);
  const std::lock_guard lock{mutex_};
  MemberDetails before = std::exchange(reported_[member], details_in(body));
  if (body.contains("nodes")) {
    theirs_[member] = theirs.value_or(SettingDigests{});
  } else {  // The call has failed. Texts about the member still need to name it.
    reported_[member].name = std::move(before.name);
    reported_[member].version = std::move(before.version);
  }
}

void SettingsWatch::set_differences(std::uint16_t member, const SettingDigests& theirs) {
  const std::lock_guard lock{mutex_};
  const std::vector<std::string> differences = setting_differences(own_, theirs);
  if (std::exchange(differences_[member], differences) == differences) return;
  if (differences.empty()) {
    log(Severity::notice, "settings_agree", {{"number", member}});
    return;
  }
  log(Severity::warning, "settings_differ",
      {{"number", member}, {"settings", differences_text(differences)}});
}

bool SettingsWatch::is_disputed(const std::string& setting,
                                const std::vector<MemberFacts>& members) const {
  const std::lock_guard lock{mutex_};
  const auto own = own_.find(setting);
  if (own == own_.end()) return false;
  std::size_t agreeing = 1, voters = members.size();
  for (const MemberFacts& member : members) {
    const auto theirs = theirs_.find(member.number);
    if (member.state == "self" || theirs == theirs_.end()) continue;
    const auto value = theirs->second.find(setting);
    if (value == theirs->second.end()) {
      --voters;  // A member without the setting, such as a witness, abstains.
    } else if (value->second == own->second) {
      ++agreeing;
    }
  }
  return 2 * agreeing <= voters;
}

void SettingsWatch::add_to(std::vector<MemberFacts>& members) const {
  const bool is_cut_off = is_in_minority(members);
  const std::lock_guard lock{mutex_};
  for (MemberFacts& member : members) {
    if (const auto found = reported_.find(member.number); found != reported_.end()) {
      member.details.version = found->second.version;
      if (member.details.name.empty()) member.details.name = found->second.name;
      if (member.linked) member.details.problems = found->second.problems;
      if (member.linked) member.details.warnings = found->second.warnings;
      if (member.linked) member.details.usage = found->second.usage;
    }
    if (member.state == "self") {
      member.details.version = build_name();
      member.settings.digests = own_;
      member.settings.has_other_key = is_cut_off && member.refused_datagrams > rejected_before_;
    } else if (const auto found = differences_.find(member.number);
               found != differences_.end() && member.linked) {
      member.settings.differences = found->second;
    }
  }
}

}  // namespace naru::broker
