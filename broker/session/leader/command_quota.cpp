// broker/session/leader/command_quota.cpp
#include "broker/session/leader/command_quota.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t small_payload_bytes = 1'024;
// Fractions of memory_limit. Small commands get more, so that a device which has used up its share
// can still be locked.
constexpr std::uint64_t device_share = 32, small_device_share = 12, node_share = 4;
// Beside the lanes that it leads, a node holds three times as many replicas.
constexpr std::uint64_t replicated_copies = 4;
// A limited token gets these fractions of a device's limits, and of the node's share.
constexpr std::uint64_t token_share = 8, token_node_share = 2;
constexpr std::uint64_t token_commands_max = 32;  // Open ones, of one device.

using MaybeRefusal = std::optional<QuotaRefusal>;

// `needed` is what the subject must have room for by itself.
QuotaRefusal beyond_share(const char* subject, std::uint64_t bytes, std::size_t needed = 0) {
  return {Bytes{subject} + " would exceed their share of memory_limit, " +
              std::to_string(bytes / 1024) +
              " KiB; use smaller payloads, cancel some or raise memory_limit",
          needed <= bytes};
}

// `added_per_lane` is what each lane is about to get.
MaybeRefusal check_node_share(const LaneContext& context, std::uint64_t memory,
                              std::uint64_t added_per_lane = 0) {
  std::uint64_t of_shard = 0;
  context.each_lane(
      [&](const LaneState& lane) { of_shard += lane.ledger().bytes() + added_per_lane; });
  const std::uint64_t of_node =
      of_shard * context.settings.shards * (context.units.is_replicated() ? replicated_copies : 1);
  return of_node > memory / node_share
             ? beyond_share("the open commands of all devices", memory / node_share)
             : MaybeRefusal{};
}

MaybeRefusal check_large(const LaneContext& context, std::uint64_t memory, std::uint64_t of_device,
                         std::size_t size) {
  if (of_device + size <= memory / device_share) return check_node_share(context, memory);
  return beyond_share("the open commands of this device", memory / device_share, size);
}

}  // namespace

MaybeRefusal check_command_quota(const LaneContext& context, Ledger::Usage device,
                                 std::size_t payload) {
  const std::uint64_t memory = context.settings.limits.node_memory;
  if (device.open >= open_commands_max)
    return QuotaRefusal{"the device has 10,000 open commands; cancel some, or wait until they end"};
  if (payload > small_payload_bytes) return check_large(context, memory, device.bytes, payload);
  if (device.bytes > memory / small_device_share)
    return beyond_share("the open commands of this device", memory / small_device_share);
  return context.settings.low_memory ? check_node_share(context, memory) : MaybeRefusal{};
}

MaybeRefusal check_token_quota(const LaneContext& context, CommandSenders::Usage token,
                               std::size_t payload) {
  const ShardSettings& settings = context.settings;
  const std::uint64_t open_max =
      settings.max_queued_messages == 0
          ? token_commands_max
          : std::clamp<std::uint64_t>(settings.max_queued_messages / token_share, 1,
                                      token_commands_max);
  if (token.open >= open_max) {
    return QuotaRefusal{"this token or MQTT user can have " + std::to_string(open_max) +
                        " open commands for one device; wait until they end, or cancel some"};
  }
  const bool is_small = payload <= small_payload_bytes;
  if (settings.max_queued_bytes != 0 && (token.open != 0 || !is_small) &&
      token.bytes + payload > settings.max_queued_bytes / token_share) {
    return QuotaRefusal{
        "the open commands of this token would exceed an eighth of max_queued_bytes " +
            std::to_string(settings.max_queued_bytes) + "; cancel some, or use smaller payloads",
        is_small || payload <= settings.max_queued_bytes / token_share};
  }
  const std::uint64_t memory = settings.limits.node_memory;
  const std::uint64_t share = memory / (is_small ? small_device_share : device_share) / token_share;
  if (token.bytes + payload > share)
    return beyond_share("the open commands of this token for this device", share, payload);
  return is_small && !settings.low_memory ? MaybeRefusal{}
                                          : check_node_share(context, memory / token_node_share);
}

Bytes check_campaign_quota(const LaneContext& context, std::uint64_t bytes, bool is_limited) {
  const std::uint64_t memory = context.settings.limits.node_memory;
  return check_node_share(context, is_limited ? memory / token_node_share : 2 * memory,
                          bytes / cluster::lane_count)
      .value_or(QuotaRefusal{})
      .text;
}

Bytes check_result_quota(const LaneContext& context, Ledger::Usage device, std::size_t result) {
  if (result <= small_payload_bytes) return {};
  return check_large(context, 2 * context.settings.limits.node_memory, device.bytes, result)
      .value_or(QuotaRefusal{})
      .text;
}

}  // namespace naru::broker
