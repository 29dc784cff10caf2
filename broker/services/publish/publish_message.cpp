// broker/services/publish/publish_message.cpp
#include "broker/services/publish/publish_message.hpp"

#include "broker/calls/control.hpp"
#include "broker/session/context/topic_class.hpp"
#include "broker/session/front/delayed_topic.hpp"
#include "broker/session/publish/publisher.hpp"
#include "broker/session/topics/aws_topics.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t publish_pause_seconds = 5;
// In place of a connection's shard. Each request is a publisher of its own.
constexpr std::uint16_t api_publisher_place = 0xfffe;

struct PublishAttempt {
  PublishRequest message;
  Bytes user;
  std::optional<HttpResponse> refusal{};
  bool is_paused = false;  // Set if an MQTT client's publish would wait in its socket now.
  bool is_matched = false;
};

std::optional<HttpResponse> refuse_publish(const PublishRequest& message,
                                           const ShardSettings& settings) {
  if (classify_topic(settings, message.topic, {}).is_reserved ||
      message.topic.starts_with("$SYS/")) {
    return refuse(403,
                  "the topic is reserved for the broker; send a command with POST "
                  "/v1/devices/DEVICE/commands, and change state with PATCH "
                  "/v1/devices/DEVICE/state");
  }
  const auto request = settings.fleet.aws_iot ? parse_aws_request(message.topic) : std::nullopt;
  if (request && request->kind > AwsRequest::Kind::shadow_update) {
    return refuse(403,
                  "only a device can report on its jobs and commands; delete a shadow with DELETE "
                  "/v1/devices/DEVICE/shadow");
  }
  if (is_delayed(message.topic)) return refuse(400, "delayed publishes need an MQTT connection");
  if (message.retain && !settings.retain_available) {
    return refuse(400, "retain_available is false; publish without retain");
  }
  if (settings.max_payload_size != 0 && message.payload.size() > settings.max_payload_size) {
    return refuse(
        413, "the payload exceeds message_size_limit " + std::to_string(settings.max_payload_size));
  }
  if (message.topic.size() + message.properties.size() + message.payload.size() >
      settings.max_packet_size) {
    return refuse(
        413, "the message exceeds max_packet_size " + std::to_string(settings.max_packet_size));
  }
  return std::nullopt;
}

// Returns true if the request will be completed when the message is stored.
bool try_publish(PublishAttempt& attempt, ShardCore& core, std::uint64_t request, WallMillis wall,
                 StoreMillis now) {
  const PublishRequest& message = attempt.message;
  attempt.refusal = refuse_publish(message, core.settings());
  // With QoS 1 and 2 the caller waits for the commit, which bounds what it adds to the queues.
  attempt.is_paused =
      message.qos == 0 ? core.pressure() != 0 : !core.settings().cluster.can_publish();
  if (attempt.refusal || attempt.is_paused) return false;
  storage::MessageView view;
  view.origin = core.publisher().next_origin();
  view.stamp.received_at = wall;
  if (message.expires_s != 0) view.expires_at = now + message.expires_s * 1000;
  view.qos = message.qos;
  view.retain = message.retain;
  view.user = attempt.user;
  view.passage = storage::Passage::live;
  view.topic = message.topic;
  view.properties = message.properties;
  view.payload = message.payload;
  Route from;
  from.place = api_publisher_place;
  from.owner = request;
  const Waiter waiter = message.qos == 0 ? Waiter{} : Waiter{Waiter::Kind::request, request, 0};
  const auto outcome =
      core.publisher().publish(view, nullptr, from, Publisher::Attempt::only, waiter, core.live());
  attempt.is_matched = outcome.matched;
  return outcome.waits && message.qos != 0;
}

}  // namespace

awaitable<Served<PublishResult>> publish_message(Call call, PublishRequest message) {
  // One shard for each topic keeps the order of successive requests with QoS 0.
  const std::uint16_t shard = call.control->shard_of(message.topic);
  const auto attempt =
      std::make_shared<PublishAttempt>(PublishAttempt{std::move(message), call.request.caller});
  const Patience patience{call.request, publish_pause_seconds};
  while (true) {
    std::function<bool(ShardCore&, std::uint64_t)> publish =
        [attempt, wall = call.control->wall(), now = call.control->store_now()](
            ShardCore& core, std::uint64_t request) {
          return try_publish(*attempt, core, request, wall, now);
        };
    const bool is_stored = co_await call.control->commit(shard, std::move(publish));
    if (auto& refusal = attempt->refusal) co_return std::unexpected{std::move(*refusal)};
    if (!is_stored) {
      co_return std::unexpected{
          refuse(503,
                 "the message could not be stored for every subscriber; see naru status, "
                 "then try again")};
    }
    if (!attempt->is_paused) co_return PublishResult{attempt->is_matched};
    if (patience.over())
      co_return std::unexpected{refuse(503, "publishing is paused on this node; try again")};
    co_await Patience::pause();
  }
}

}  // namespace naru::broker
