// broker/session/command/command_reason.cpp
#include "broker/session/command/command_reason.hpp"

#include <array>

namespace naru::broker {
namespace {

struct ReasonWords {
  std::string_view code, sentence;
};

// In the order of CommandReason.
constexpr auto reason_words = std::to_array<ReasonWords>({
    {"", ""},
    {"offline", "The device is offline."},
    {"not_subscribed", "The device has not subscribed to its commands."},
    {"blocked", "The device's connection has not taken it."},
    {"unacknowledged", "It was sent, and the device has not acknowledged it."},
    {"no_reply", "The device has sent no final reply."},
    {"unreadable_reply", "The device's reply could not be read."},
    {"waiting_for_guard", "The guard is waiting."},
    {"waiting_for_mapping", "Its mapping has not sent it."},
    {"not_transmitted", "ChirpStack has not transmitted it yet."},
    {"held", "It is held until an operator decides."},
    {"paused", "Its rollout is paused."},
    {"sender_unconfirmed", "This node cannot confirm that its sender may still send it."},
    {"reports_refused", "The broker cannot store the device's reports."},
    {"guard_failed", "Its guard does not hold."},
    {"undeliverable", "Its mapping or ChirpStack cannot deliver it."},
    {"requested", "A caller has cancelled it."},
    {"newer_command", "A newer command of its group has replaced it."},
    {"already_sent", "the device already had the command"},
    {"token_revoked", "the sender's token was revoked"},
    {"grant_removed", "the sender's grant was removed"},
    {"device_erased", "the device was erased"},
});
static_assert(reason_words.size() == command_reason_count);

}  // namespace

std::string_view name(CommandReason reason) {
  return reason_words.at(static_cast<std::size_t>(reason)).code;
}

std::string_view sentence(CommandReason reason) {
  return reason_words.at(static_cast<std::size_t>(reason)).sentence;
}

}  // namespace naru::broker
