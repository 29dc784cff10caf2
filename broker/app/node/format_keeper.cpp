// broker/app/node/format_keeper.cpp
#include "broker/app/node/format_keeper.hpp"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "broker/api/call/all_nodes.hpp"
#include "broker/net/http/json_text.hpp"
#include "broker/net/http/reply.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

void log_format_raised(FormatVersion version) {
  log(Severity::notice, "format_version_raised", {{"version", unsigned{version}}});
}

}  // namespace

void FormatKeeper::start(const Config& config, NodeStore& store, NodeCluster* cluster) {
  cluster_ = cluster;
  const FormatVersion stored = store.node.format_version();
  facts_.highest = static_cast<FormatVersion>(config.max_format_version);
  facts_.version =
      cluster != nullptr ? cluster->format_version() : std::max(stored, facts_.highest);
  if (facts_.version > facts_.highest) {
    log(Severity::warning, "format_version_not_held",
        {{"version", unsigned{facts_.version}},
         {"reason", "it is already above max_format_version, and never falls"}});
  }
  if (facts_.version > stored && store.node.incarnation > 1) log_format_raised(facts_.version);
  store.node.raise_format(facts_.version);
  row_ = store.node;
  store.first_rows.put(storage::Family::meta, storage::node_key, storage::encode_row(row_));
}

awaitable<void> FormatKeeper::advance(Control* control) {
  if (std::exchange(is_advancing_, true)) co_return;
  if (cluster_ != nullptr) {
    auto raising = raise_version(control);
    co_await std::move(raising);
  }
  // While the version can rise, a new cluster would get a record that it does not need.
  if (!facts_.can_rise() && behaviour_.needs_record(facts_.version)) {
    auto agreeing = behaviour_.agree(control, facts_.version);
    const bool is_agreed = co_await std::move(agreeing);
    static_cast<void>(is_agreed);
  }
  is_advancing_ = false;
}

// A new cluster is not green before its version has risen, so the steps follow each other quickly.
awaitable<void> FormatKeeper::raise_version(Control* control) {
  for (const Patience patience{HttpRequest{}, 1}; facts_.version < format_version_max;) {
    const FormatVersion agreed = cluster_->format_version();
    auto step = agreed > facts_.version ? mark_store(control, agreed) : ask_members(control);
    co_await std::move(step);
    if (!facts_.can_rise() || !facts_.held_by.empty() || patience.over()) break;
    auto pausing = Patience::pause(5);
    co_await std::move(pausing);
  }
}

awaitable<void> FormatKeeper::ask_members(Control* control) {
  const std::vector<MemberFacts> members = control->members();
  std::vector<MemberNumber> supporters, others;
  FormatVersion common = facts_.highest;
  bool is_held = false;
  std::vector<MemberNumber> without_behaviour;  // They run an earlier release.
  for (const MemberFacts& member : members) {
    FormatVersion highest = member.state == "self" ? facts_.highest : base_format_version;
    if (member.linked) {
      auto asking = get_from_node(control, member.number, "/v1/nodes");
      const Json answer = co_await std::move(asking);
      highest = answer.value("max_format_version", base_format_version);
      is_held = is_held || (!answer.empty() && highest <= facts_.version);
      if (!answer.contains("behaviour")) without_behaviour.push_back(member.number);
    }
    common = std::min(common, highest);
    (highest > facts_.version ? supporters : others).push_back(member.number);
  }
  if (others.empty()) {
    auto agreeing = behaviour_.agree(control, common);
    const bool keeps_behaviour = co_await std::move(agreeing);
    if (keeps_behaviour) cluster_->raise_format(common, std::move(supporters));
    if (!keeps_behaviour) others = std::move(without_behaviour);
    is_held = !others.empty();
  }
  facts_.held_by = std::move(others);
  facts_.is_held = is_held;
  facts_.has_asked = !members.empty();
}

// The file `cluster` has the version already, so an earlier release cannot start meanwhile.
awaitable<void> FormatKeeper::mark_store(Control* control, FormatVersion version) {
  row_.raise_format(version);
  std::function<bool(ShardCore&, std::uint64_t)> write =
      [row = storage::encode_row(row_)](ShardCore& core, std::uint64_t request) {
        core.lanes().put_meta(storage::node_key, row, request);
        return true;
      };
  auto committing = control->commit(0, std::move(write));
  const bool is_stored = co_await std::move(committing);
  if (!is_stored) co_return;
  facts_.version = version;
  facts_.held_by.clear();
  log_format_raised(version);
}

}  // namespace naru::broker
