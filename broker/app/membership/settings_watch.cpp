#include "broker/app/membership/settings_watch.hpp"

#include <optional>
#include <utility>

#include "broker/calls/peer_read.hpp"
#include "broker/config/shared_settings.hpp"
#include "storage/base/build_name.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

// Returns nothing for a release that sends no digests.
std::optional<SettingDigests> digests_in(const ReadNodes::Reply& answer,
                                         const SettingDigests& own) {
  if (!answer.settings) return std::nullopt;
  SettingDigests digests = *answer.settings;
  if (!answer.packaged_settings) {  // Release 0.5.0.
    for (const auto& [name, digest] : own) {
      const auto theirs = digests.find(name);
      const std::string_view their_digest =
          theirs == digests.end() ? "" : BytesView{theirs->second};
      if (digest == packaged_digest && their_digest == earlier_packaged_digest(name))
        digests[name] = digest;
    }
    return digests;
  }
  for (const Bytes& name : *answer.packaged_settings) digests[name] = packaged_digest;
  return digests;
}

MemberDetails details_in(const ReadNodes::Reply& answer) {
  MemberDetails details;
  details.problems = answer.own_problems.value_or(details.problems);
  details.warnings = answer.own_warnings.value_or(details.warnings);
  for (const ReadNodes::Member& node : answer.nodes) {
    if (node.state != "self") continue;
    details.version = node.version.value_or("");
    details.name = node.name.value_or("");
    if (!node.usage) continue;
    details.usage.emplace().each_field(
        [&usage = *node.usage](const char* name, std::uint64_t& value) {
          if (const auto found = usage.find(name); found != usage.end()) value = found->second;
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
    const auto answer = co_await read_member<ReadNodes>(control, member.number);
    take_response(member.number, answer);
  }
}

void SettingsWatch::take_response(std::uint16_t member,
                                  const std::optional<ReadNodes::Reply>& answer) {
  const auto theirs = [&] {
    const std::lock_guard lock{mutex_};
    return answer ? digests_in(*answer, own_) : std::nullopt;
  }();
  if (theirs) set_differences(member, *theirs);
  const std::lock_guard lock{mutex_};
  MemberDetails before =
      std::exchange(reported_[member], answer ? details_in(*answer) : MemberDetails{});
  if (answer) {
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
