// broker/services/commands/published_commands.cpp
#include "broker/services/commands/published_commands.hpp"

#include <nlohmann/json.hpp>

#include "broker/fleet/device/state_condition.hpp"
#include "broker/net/http/reply.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/session/topics/sender_topics.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {
namespace {

using mqtt::ReasonCode;

// A payload such as ON is a string. One that begins like an object or array is meant as JSON.
Result<Bytes> body_of_short_form(BytesView name, BytesView payload) {
  JsonObjectWriter body;
  body.text("name", name);
  const std::size_t first = payload.find_first_not_of(" \t\r\n");
  if (json_value_at(payload, {Bytes{"guard"}, Bytes{"condition"}}).kind == JsonSpan::Kind::text) {
    return Error{Errc::invalid,
                 "this guard would only be a part of the payload; publish the command on "
                 "$commands/DEVICE/send"};
  }
  if (payload.empty() || is_json(payload)) {
    body.raw("payload", payload);
  } else if (first != BytesView::npos && (payload[first] == '{' || payload[first] == '[')) {
    return Error{Errc::invalid, "the payload is not valid JSON, or is nested too deeply"};
  } else if (is_utf8(payload)) {
    body.text("payload", payload);
  } else {
    return Error{Errc::invalid, "the payload must be JSON or text in UTF-8"};
  }
  return body.finish();
}

// The outcome of a guard discloses the values that it reads, as it does to a limited token.
Result<void> check_limited_guard(const std::optional<CommandGuard>& guard) {
  if (!guard) return {};
  if (guard->max_age_s == 0)
    return Error{Errc::refused, "a guard sent over MQTT cannot have any_age"};
  if (StateCondition::parse(guard->condition)->fields().reads_tags())
    return Error{Errc::refused, "a guard sent over MQTT cannot call tag()"};
  return {};
}

// Returns the whole seconds that are left. A Message Expiry Interval has the age taken off already.
std::uint64_t lifetime_left(const PublishedCommand& published, std::uint64_t expires_s,
                            bool is_stated) {
  const std::uint64_t age_s = published.age_ms / 1000 + (published.age_ms % 1000 != 0 ? 1 : 0);
  const std::uint64_t left = expires_s - std::min(expires_s, age_s);
  if (!published.expiry_s) return left;
  return std::min<std::uint64_t>(*published.expiry_s, is_stated ? left : command_expiry_s_max);
}

ReasonCode reason_of_status(unsigned status) {
  if (status >= 500) return ReasonCode::unspecified_error;
  if (status == 400) return ReasonCode::payload_format_invalid;
  if (status == 403) return ReasonCode::not_authorized;
  return status == 429 ? ReasonCode::quota_exceeded : ReasonCode::implementation_specific_error;
}

CommandAnswer answer_of_refusal(const HttpResponse& refusal) {
  CommandAnswer answer{reason_of_status(refusal.status), reason_of(refusal)};
  if (refusal.status >= 500) answer.text = CommandAnswer{}.text + " (" + answer.text + ")";
  return answer;
}

}  // namespace

Result<CommandSubmission> submission_of_publish(const PublishedCommand& published) {
  const SendTopic topic = parse_send_topic(published.topic).value_or(SendTopic{});
  if (const auto checked = check_device(topic.device); !checked) return checked.error();
  const Result<Bytes> text = topic.name ? body_of_short_form(*topic.name, published.payload)
                                        : Result<Bytes>{published.payload};
  if (!text) return text.error();
  const Result<CommandRequest> command = parse_command(*text);
  if (!command) return command.error();
  const Bytes& user = published.sender.user;
  const CommandGrant* const grant =
      published.grants->find(user, topic.device, command->name, command->group);
  if (grant == nullptr) {
    const bool lacks_group =
        published.grants->find(user, topic.device, command->name, {}) != nullptr;
    return Error{Errc::refused,
                 lacks_group ? "no command_grant of this user has that group with this command"
                             : "no command_grant of this user has this command for this device"};
  }
  if (const auto checked = check_limited_guard(command->guard); !checked) return checked.error();
  if (command->id.empty() && published.is_resent && published.qos == mqtt::Qos::exactly_once) {
    return Error{Errc::busy,
                 "a resent QoS 2 publish needs an id, because its command may exist already"};
  }
  Json body = parse_json(*text).value_or(Json::object());
  const std::uint64_t lifetime_s =
      lifetime_left(published, command->expires_s, body.contains("expires_s"));
  if (lifetime_s == 0) return Error{Errc::busy, "the command has expired on its way to the broker"};
  body["expires_s"] = lifetime_s;
  to_stored_form(body, *command);  // The device's leader may run release 0.5.0.
  if (command->id.empty()) body["id"] = encode_hex(random_bytes(8));
  const Bytes name = "mqtt:" + user;
  RequestCaller caller{{name, encode_hex(sha256(name).substr(0, 8))}, false};
  caller.sender.is_limited = true;
  caller.sender.mqtt = published.sender;
  return CommandSubmission{{Bytes{topic.device}, dump(body), std::move(caller), published.arrival},
                           published.address,
                           grant->commands,
                           grant->groups};
}

std::optional<Duration> PublishedCommands::take_turn(const PublishedCommand& published) {
  if (rate_ == 0) return Duration{0};
  const Instant now = SystemClock{}.now();
  std::optional<TokenBucket>& bucket = requests_.put(published.sender.user);
  if (!bucket) bucket.emplace(rate_, now);
  bucket->refill(rate_, now);
  if (bucket->try_take()) return Duration{0};
  if (!published.waits_for_room) return std::nullopt;
  bucket->take(1);
  return bucket->ready_at(rate_) - now;
}

// The command has an id, so it can be repeated while its lane changes its leader.
// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<SubmittedCommand> PublishedCommands::submit(CommandSubmission submission) {
  constexpr int attempts_max = 4;
  constexpr unsigned retry_moments = 25;
  for (int attempt = 1;; ++attempt) {
    if (call_.request.abandoned()) co_return std::unexpected{not_committed()};
    SubmittedCommand stored = co_await submit_command(call_, submission);
    if (stored || stored.error().status < 500 || attempt == attempts_max) co_return stored;
    co_await Patience::pause(retry_moments);
  }
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<CommandAnswer> PublishedCommands::answer(
    std::shared_ptr<const PublishedCommand> published) {
  constexpr Millis moment{20};
  constexpr unsigned room_moments_max = 50;
  const std::optional<Duration> delay = take_turn(*published);
  if (!delay) {
    co_return CommandAnswer{ReasonCode::quota_exceeded,
                            "more than " + std::to_string(rate_) +
                                " commands a second; slow down, or raise max_api_request_rate",
                            {},
                            true};
  }
  if (*delay >= moment) {
    co_await Patience::pause(static_cast<unsigned>(*delay / moment));
    // The client publishes it again, and without an id that would be a second command.
    if (published->qos != mqtt::Qos::at_most_once && published->open_connection.expired())
      co_return CommandAnswer{
          ReasonCode::quota_exceeded, "the connection ended during a pause", {}, true};
  }
  const Result<CommandSubmission> submission = submission_of_publish(*published);
  if (!submission) {
    CommandAnswer refusal = answer_of_refusal(refuse(submission.error()));
    refusal.ignores_ledger = submission.error().code == Errc::busy;
    co_return refusal;
  }
  const CommandRequest command = parse_command(submission->request.command).value();
  const Instant expiry = published->arrival + Seconds{command.expires_s};
  const Instant began = RequestClock::of_thread().now();
  Instant now = began;  // After the last pause.
  SubmittedCommand stored;
  for (unsigned moments = 1;; moments = std::min(2 * moments, room_moments_max)) {
    stored = co_await submit(*submission);
    if (stored || !published->waits_for_room || !is_refused_for_now(stored.error())) break;
    co_await Patience::pause(moments);
    now = RequestClock::of_thread().now();
    if (published->open_connection.expired() || now >= expiry) break;
  }
  CommandAnswer answer =
      stored ? CommandAnswer{ReasonCode::success, {}} : answer_of_refusal(stored.error());
  if (answer.reason == ReasonCode::unspecified_error) answer.id = command.id;
  answer.paused = now - began;
  co_return answer;
}

}  // namespace naru::broker
