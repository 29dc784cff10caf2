// broker/services/commands/published_commands.hpp
//
// PublishedCommands turns a publish into POST /v1/devices/DEVICE/commands, after checking the
// sender's grant. The command therefore has the API's limits and audit record, and reaches the
// leader of its lane as any request does.
//
// Used on shard 0. Owned by Services. Bounded by one request for each connection.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/session/context/published_command.hpp"
#include "storage/base/recent_map.hpp"
#include "storage/base/token_bucket.hpp"

namespace naru::broker {

// Returns the API request of a publish, or why it is refused. A request without an id gets one, so
// it can be repeated.
Result<HttpRequest> request_of_publish(const PublishedCommand& published);

// Returns the 409 for an MQTT sender's command that will fit when other commands have ended.
HttpResponse refuse_for_now(BytesView reason);

class PublishedCommands {
 public:
  // `rate` is the number of requests that each user may make in a second; 0 means no limit.
  PublishedCommands(const Control& control, Handler api, TokenBucket::Rate rate)
      : control_(control), api_(std::move(api)), rate_(rate) {}

  awaitable<CommandAnswer> answer(std::shared_ptr<const PublishedCommand> published);
  void stop() { is_stopped_ = true; }

 private:
  // Takes a turn, and returns how long it is until then. Returns nothing, and takes no turn, if the
  // sender would have to wait and can be refused instead.
  std::optional<Duration> take_turn(const PublishedCommand& published);
  awaitable<HttpResponse> post(HttpRequest request);

  const Control& control_;
  Handler api_;
  TokenBucket::Rate rate_;
  RecentMap<Bytes, std::optional<TokenBucket>> requests_{4'096};  // By user.
  bool is_stopped_ = false;
};

}  // namespace naru::broker
