// broker/fleet/lorawan/chirpstack_event.hpp
//
// Reads what an event of ChirpStack, in JSON, says about its device and about a downlink. The
// fields are those of ChirpStack's integration.proto.
//
// No IO. Any thread. Linear in the payload.
#pragma once

#include "broker/fleet/device/device_state.hpp"
#include "broker/session/topics/chirpstack_topics.hpp"
#include "storage/tables/records.hpp"

namespace naru::broker {

struct DownlinkReport {
  Bytes downlink;  // ChirpStack's queueItemId.
  storage::CommandState state = storage::CommandState::sent;
  Bytes reason{};  // Of a failure.
};

struct ChirpstackEvent {
  // The same for a repeat. It is made of an uplink's deduplicationId, or of the whole payload of
  // another event. Stored.
  std::uint64_t key = 0;
  bool is_from_device = false;  // Set if a frame of the device has caused the event.
  WallMillis at = 0;
  Evidence evidence{};        // As if the event had come live.
  bool is_undecoded = false;  // Set for an uplink with data but without values for the state.
  StateUpdate decoded;        // The values of the device profile's codec.
  StateUpdate link;           // The values under "lorawan".
  std::optional<DownlinkReport> report;
};

// Never fails. A payload that is not JSON gives only what the topic says.
ChirpstackEvent parse_chirpstack_event(const ChirpstackTopic& topic, BytesView payload,
                                       WallMillis received_at);

}  // namespace naru::broker
