// broker/services/tokens/limited_token_feed.hpp
//
// LimitedTokenFeed tells the node's shards which tokens that are limited to command names exist.
// The shards trust that list for a lease, which each refresh of the record mirror renews. A node
// that cannot learn of a revocation therefore stops delivering the commands of such tokens.
//
// Used on shard 0. Owned by Services. Bounded by the tokens in the record set.
#pragma once

#include "broker/records/record_mirror.hpp"
#include "broker/session/command/command_sender.hpp"

namespace naru::broker {

class LimitedTokenFeed {
 public:
  static constexpr StoreMillis lease_seconds = 5;

  explicit LimitedTokenFeed(Control& control) : control_(control) {}

  // Call with each change of the record mirror.
  void update(const RecordMirror::Records& changes);
  // Call when the mirror, at `version`, has all changes that were made before `asked_at`. Resumes
  // when every shard has the list.
  awaitable<void> publish(std::uint64_t version, StoreMillis asked_at);

 private:
  Control& control_;
  std::map<Bytes, Bytes> ids_;  // By the name of the token.
  LimitedTokens newest_;
  LimitedTokens published_;  // All shards have this list, or a later one.
};

}  // namespace naru::broker
