// broker/app/node/format_keeper.cpp
#include "broker/app/node/format_keeper.hpp"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "broker/net/http/json_text.hpp"
#include "broker/net/http/reply.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// Returns the base version if the member does not answer, or its release names none.
awaitable<FormatVersion> ask_highest_version(Control* control, MemberNumber member) {
  constexpr Seconds limit{2};
  HttpRequest request;
  request.method = "GET";
  request.target = "/v1/nodes";
  request.abandoned = [until = SystemClock{}.now() + limit] { return SystemClock{}.now() > until; };
  auto passing = control->pass_on(member, std::move(request));
  const std::optional<HttpResponse> response = co_await std::move(passing);
  const std::optional<Json> body = response ? parse_json(response->body) : std::nullopt;
  if (!body || !body->is_object()) co_return base_format_version;
  co_return body->value("max_format_version", base_format_version);
}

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
  const FormatVersion agreed = cluster_->format_version();
  if (agreed > facts_.version) {
    auto marking = mark_store(control, agreed);
    co_await std::move(marking);
  } else if (agreed < format_version_max) {
    auto asking = ask_members(control);
    co_await std::move(asking);
  }
  is_advancing_ = false;
}

awaitable<void> FormatKeeper::ask_members(Control* control) {
  const std::vector<MemberFacts> members = control->members();
  std::vector<MemberNumber> supporters, others;
  FormatVersion common = facts_.highest;
  for (const MemberFacts& member : members) {
    FormatVersion highest = member.state == "self" ? facts_.highest : base_format_version;
    if (member.linked) {
      auto asking = ask_highest_version(control, member.number);
      highest = co_await std::move(asking);
    }
    common = std::min(common, highest);
    (highest > facts_.version ? supporters : others).push_back(member.number);
  }
  if (others.empty()) cluster_->raise_format(common, std::move(supporters));
  facts_.held_by = std::move(others);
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
