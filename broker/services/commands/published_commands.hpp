// broker/services/commands/published_commands.hpp
//
// PublishedCommands checks a publish against the sender's rate and grant, and gives its command to
// submit_command().
//
// Used on shard 0. Owned by Services. Bounded by one request for each connection.
#pragma once

#include "broker/services/commands/submit_command.hpp"
#include "broker/session/context/published_command.hpp"
#include "storage/base/recent_map.hpp"
#include "storage/base/token_bucket.hpp"

namespace naru::broker {

// Returns the command of a publish, or why it is refused. A command without an id gets one, so it
// can be repeated.
Result<CommandSubmission> submission_of_publish(const PublishedCommand& published);

class PublishedCommands {
 public:
  // `rate` is the number of requests that each user may make in a second; 0 means no limit.
  // `call` is abandoned when the node stops.
  PublishedCommands(Call call, TokenBucket::Rate rate) : call_(std::move(call)), rate_(rate) {}

  awaitable<CommandAnswer> answer(std::shared_ptr<const PublishedCommand> published);

 private:
  // Takes a turn, and returns how long it is until then. Returns nothing, and takes no turn, if the
  // sender would have to wait and can be refused instead.
  std::optional<Duration> take_turn(const PublishedCommand& published);
  awaitable<SubmittedCommand> submit(CommandSubmission submission);

  const Call call_;
  TokenBucket::Rate rate_;
  RecentMap<Bytes, std::optional<TokenBucket>> requests_{4'096};  // By user.
};

}  // namespace naru::broker
