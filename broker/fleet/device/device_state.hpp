// broker/fleet/device/device_state.hpp
//
// DeviceState is a device's state document, and StateUpdate a request to change it. The merge rules
// are those of AWS IoT shadows: objects merge, null removes, and an array is replaced whole.
//
// No IO. Values. The fields of DeviceState are a stored format. Bounded by state_bytes_max.
#pragma once

#include "broker/fleet/device/fix_filter.hpp"
#include "broker/fleet/device/state_section.hpp"

namespace naru::broker {

struct StateUpdate {
  StateLeaves reported, desired;
  std::optional<std::uint64_t> version;  // The document must have it; 0 if it must not exist.
  std::vector<Bytes> empty_objects{};    // See flatten_patch().
  std::vector<Bytes> left_out{};  // Paths that were reported, and whose values cannot be merged.
  Evidence evidence{};            // Of the reported values.
};

// Parses {"reported": ..., "desired": ..., "version": N, "client_token": "..."}.
Result<StateUpdate> parse_state_update(BytesView text);
// Returns the request's client_token as JSON, or an empty string if it has no valid one.
Bytes client_token_of(BytesView request);

struct DeviceState {
  // A message's place among those of its device.
  struct Position {
    std::uint64_t epoch = 0, publish = 0;
    WallMillis at = 0;
    template <class Archive>
    void fields(Archive& a) {
      a(epoch, publish, at);
    }
  };

  std::uint64_t version = 0;  // 0 if there is no document.
  WallMillis updated_at = 0;
  Position newest;        // Of the messages that were merged.
  Position last_request;  // The last update over MQTT, which a failover may repeat.
  StateSection reported, desired;
  FixFilter fixes{};  // Not stored with the document.

  template <class Archive>
  void fields(Archive& a) {
    a(version, updated_at, newest, last_request, reported, desired);
  }

  // Merges an update that was made at `at`. Returns false if it has changed nothing.
  bool merge(const StateUpdate& update, WallMillis at, StateSection::Order order);
  // Notes a message of the device itself, whose place among its messages is known. Unless it has
  // a time of its own, that place overrules the clocks of the nodes that received them.
  // Returns how to merge the message, and corrects its time.
  StateSection::Order place_own(Position& message, bool has_own_time);

  // Returns the newest fix, however old it is.
  std::optional<GeoPosition> position(WallMillis now) const {
    return fixes.newest(find_position(reported.leaves()), now);
  }

  // Returns when the last report arrived, or 0 if the document was changed otherwise since.
  WallMillis last_report_at() const;

  std::size_t bytes() const { return reported.bytes() + desired.bytes(); }
  bool is_too_large() const { return bytes() > state_bytes_max; }
  Bytes delta_json() const { return values_json(desired.missing_from(reported)); }
  // `client_token` is JSON, or empty for none.
  Bytes json(BytesView device, BytesView client_token = {}) const;

 private:
  // Returns true if `fixes` need not see this patch.
  bool is_ordinary_move(const StateLeaves& patch, WallMillis at, FixFilter::Timing timing) const;
};

inline constexpr const char* unreadable_state =
    "the stored state of this device cannot be decoded; restore a backup, or delete the state";

// Returns an empty document for null, and Errc::corrupt for a row that cannot be decoded.
Result<DeviceState> decode_state(const Bytes* row);

}  // namespace naru::broker
