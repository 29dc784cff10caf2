// broker/app/node/behaviour_keeper.cpp
#include "broker/app/node/behaviour_keeper.hpp"

#include <utility>

#include <nlohmann/json.hpp>

#include "broker/api/call/all_nodes.hpp"
#include "broker/api/records/record_calls.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/behaviour_record.hpp"

namespace naru::broker {
namespace {

awaitable<std::vector<cluster::MemberBehaviour>> ask_behaviours(Control* control) {
  std::vector<cluster::MemberBehaviour> others;
  const std::vector<MemberFacts> members = control->members();
  for (const MemberFacts& member : members) {
    if (member.state == "self" || member.number == 0) continue;
    others.push_back({member.number});
    if (!member.linked) continue;
    auto asking = get_from_node(control, member.number, "/v1/nodes");
    const Json answer = co_await std::move(asking);
    others.back().in_force = parse_behaviour(answer.value("behaviour", ""));
    others.back().option = parse_behaviour(answer.value("behaviour_option", ""));
  }
  co_return others;
}

}  // namespace

void BehaviourKeeper::start(const Start& start) {
  const std::lock_guard lock{mutex_};
  option_ = start.option;
  in_force_ = implied_behaviour(start.format);
  if (!start.is_new) {
    in_force_ = start.stored.value_or(in_force_);
  } else if (start.format == base_format_version) {  // A new cluster starts with this version too.
    in_force_ = option_.value_or(newest_behaviour);
  }
  if (option_ || in_force_ == newest_behaviour) return;
  log(Severity::notice, "behaviour_kept",
      {{"behaviour", name_of(in_force_)},
       {"text", "an upgrade changes no defaults; set the option `behaviour` for the newer ones"}});
}

void BehaviourKeeper::use_option(std::optional<Behaviour> option) {
  const std::lock_guard lock{mutex_};
  if (std::exchange(option_, option) != option) held_by_.clear();
}

Behaviour BehaviourKeeper::use_records(const storage::Definitions& records) {
  const std::lock_guard lock{mutex_};
  recorded_ = storage::find_behaviour(records);
  return recorded_.value_or(in_force_);
}

void BehaviourKeeper::on_applied(Behaviour behaviour) {
  const std::lock_guard lock{mutex_};
  if (std::exchange(in_force_, behaviour) == behaviour) return;
  log(Severity::notice, "behaviour_changed", {{"behaviour", name_of(in_force_)}});
}

storage::Definitions BehaviourKeeper::add_to(storage::Definitions stored,
                                             FormatVersion format) const {
  const std::lock_guard lock{mutex_};
  if (!recorded_ && in_force_ == implied_behaviour(format)) return stored;
  return storage::with_behaviour(std::move(stored), in_force_);
}

bool BehaviourKeeper::needs_record(FormatVersion format) const {
  const std::lock_guard lock{mutex_};
  return option_.value_or(in_force_) != in_force_ ||
         (!recorded_ && in_force_ != implied_behaviour(format));
}

awaitable<bool> BehaviourKeeper::agree(Control* control, FormatVersion format) {
  auto asking = ask_behaviours(control);
  const std::vector<cluster::MemberBehaviour> others = co_await std::move(asking);
  cluster::BehaviourPlan plan;
  bool is_chosen = false;
  {
    const std::lock_guard lock{mutex_};
    plan = cluster::plan_behaviour({0, in_force_, option_}, others, recorded_, format);
    held_by_ = plan.held_by;
    is_chosen = option_ && held_by_.empty();
  }
  if (plan.to_record && control->home_elsewhere(RecordSet::key) == 0) {
    auto recording = record(control, *plan.to_record, !is_chosen);
    co_await std::move(recording);
  }
  co_return plan.allows_format;
}

// Only the option may replace a record, which this node may not have seen yet.
awaitable<void> BehaviourKeeper::record(Control* control, Behaviour behaviour, bool must_be_new) {
  RecordSet::Change change{Bytes{storage::setting_kind}, Bytes{storage::behaviour_setting},
                           storage::encode_behaviour(behaviour), std::nullopt};
  if (must_be_new) change.if_version = 0;
  auto committing = commit_record(control, std::move(change), [] { return false; });
  const std::optional<RecordSet::Verdict> verdict = co_await std::move(committing);
  if (!verdict) co_return;
  auto announcing = mirror_->announce_change();
  const std::vector<std::uint16_t> missing = co_await std::move(announcing);
  static_cast<void>(missing);  // Their mirrors catch up.
}

Behaviour BehaviourKeeper::in_force() const {
  const std::lock_guard lock{mutex_};
  return in_force_;
}

std::optional<Behaviour> BehaviourKeeper::option() const {
  const std::lock_guard lock{mutex_};
  return option_;
}

std::string BehaviourKeeper::warning(const std::vector<MemberFacts>& members) const {
  const std::lock_guard lock{mutex_};
  if (!option_ || *option_ == in_force_ || held_by_.empty()) return {};
  std::string nodes;
  for (const std::uint16_t each : held_by_)
    nodes.append(nodes.empty() ? "" : ", ").append(member_label(members, each));
  return "`behaviour " + std::string{name_of(*option_)} + "` has no effect yet, and " +
         std::string{name_of(in_force_)} +
         " stays in force; every member must be reachable, run 0.5.0 or later and have that "
         "line. Waiting for " +
         nodes;
}

}  // namespace naru::broker
