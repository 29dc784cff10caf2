// broker/services/tokens/limited_token_feed.cpp
#include "broker/services/tokens/limited_token_feed.hpp"

#include <algorithm>

#include "broker/calls/control.hpp"
#include "broker/services/tokens/api_token.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

void LimitedTokenFeed::update(const RecordMirror::Records& changes) {
  const Bytes prefix = Bytes{token_kind} + "/";
  bool has_changed = !newest_.ids;
  LimitedTokens::Ids ids = newest_.ids ? *newest_.ids : LimitedTokens::Ids{};
  for (auto at = changes.lower_bound(prefix); at != changes.end() && at->first.starts_with(prefix);
       ++at) {
    const Bytes name = at->first.substr(prefix.size());
    const std::optional<ApiToken> token = decode_token_record(name, at->second);
    const bool is_limited = token && !token->commands.empty();
    const auto old = ids_.extract(name);
    if (old) ids.erase(old.mapped());
    if (is_limited) ids.put(ids_[name] = token->id(), {});
    has_changed = has_changed || old || is_limited;
  }
  if (has_changed) newest_.ids = std::make_shared<const LimitedTokens::Ids>(std::move(ids));
}

awaitable<void> LimitedTokenFeed::publish(std::uint64_t version, StoreMillis asked_at) {
  newest_.records_version = version;
  newest_.trusted_until = std::max(newest_.trusted_until, asked_at + lease_seconds * 1000);
  const LimitedTokens tokens = newest_;
  // An empty list needs no lease.
  if (ids_.empty() && tokens.ids == published_.ids &&
      tokens.records_version == published_.records_version) {
    co_return;
  }
  for (std::uint16_t shard = 0; shard < control_.shards(); ++shard) {
    // Not `tokens`: a concurrent call may have given this shard a later list.
    std::function<void(ShardCore&)> use = [newest = newest_](ShardCore& core) {
      core.lanes().commands().senders().use_tokens(newest);
    };
    co_await control_.run(shard, std::move(use));
  }
  published_ = tokens;
}

}  // namespace naru::broker
