// broker/app/membership/format_keeper.cpp
#include "broker/app/membership/format_keeper.hpp"

#include <algorithm>
#include <utility>

#include "broker/app/membership/read_nodes.hpp"
#include "broker/calls/peer_read.hpp"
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

Result<void> FormatKeeper::check_option(const Config& config, FormatVersion stored) {
  if (std::max<unsigned>(stored, config.max_format_version) >= format_version_min) return {};
  return Error{Errc::invalid,
               "the store has format version " + std::to_string(stored) +
                   ", and this release must raise it to " + std::to_string(format_version_min) +
                   ", which cannot be undone. Back up the store and remove max_format_version, or "
                   "start the earlier release"};
}

FormatVersion FormatKeeper::highest_allowed(const Config& config) {
  return std::max(static_cast<FormatVersion>(config.max_format_version), format_version_min);
}

void FormatKeeper::start(const Config& config, NodeStore& store, NodeCluster* cluster) {
  cluster_ = cluster;
  const FormatVersion stored = store.node.format_version();
  facts_.highest = highest_allowed(config);
  facts_.version =
      cluster != nullptr ? cluster->format_version() : std::max(stored, facts_.highest);
  if (facts_.version > config.max_format_version) {
    log(Severity::warning, "format_version_not_held",
        {{"version", unsigned{facts_.version}},
         {"reason", "it is above max_format_version; it is at least 5, and never falls"}});
  }
  if (facts_.version > stored && store.node.incarnation > 1) log_format_raised(facts_.version);
  store.node.raise_format(facts_.version);
  row_ = store.node;
  store.first_rows.put(storage::Family::meta, storage::node_key, storage::encode_row(row_));
}

awaitable<void> FormatKeeper::advance(Control* control) {
  if (std::exchange(is_advancing_, true)) co_return;
  // The status is not green before the version has risen, so the steps follow each other quickly.
  for (const Patience patience{HttpRequest{}, 1}; facts_.version < format_version_max;) {
    const FormatVersion agreed = cluster_->format_version();
    auto step = agreed > facts_.version ? mark_store(control, agreed) : ask_members(control);
    co_await std::move(step);
    if (!facts_.can_rise() || !facts_.held_by.empty() || patience.over()) break;
    co_await Patience::pause(5);
  }
  is_advancing_ = false;
}

awaitable<void> FormatKeeper::ask_members(Control* control) {
  const std::vector<MemberFacts> members = control->members();
  std::vector<MemberNumber> supporters, others;
  FormatVersion common = facts_.highest;
  bool is_held = false;
  for (const MemberFacts& member : members) {
    FormatVersion highest = member.state == "self" ? facts_.highest : format_version_min;
    if (member.linked) {
      const auto answer = co_await read_member<ReadNodes>(control, member.number, 5);
      if (answer) highest = answer->max_format_version.value_or(format_version_min);
      is_held = is_held || (answer && highest <= facts_.version);
    }
    common = std::min(common, highest);
    (highest > facts_.version ? supporters : others).push_back(member.number);
  }
  if (others.empty()) cluster_->raise_format(common, std::move(supporters));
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
  const bool is_stored = co_await control->commit(0, std::move(write));
  if (!is_stored) co_return;
  facts_.version = version;
  facts_.held_by.clear();
  log_format_raised(version);
}

}  // namespace naru::broker
