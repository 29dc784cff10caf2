// broker/session/leader/device_rows.hpp
//
// DeviceRows stores small values about devices in their lanes: presence, state, shadows, the
// guards of commands and what LoRaWAN needs. The kinds of the base format version are consumer rows
// of a stream that no configuration can define. Later kinds are DevicePut records.
//
// A leader decides on latest(), which includes the writes that are not committed yet.
//
// No IO. Used on one shard. Owned by LaneParts. Its callers bound the number of rows.
#pragma once

#include <array>
#include <optional>

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class DeviceRows {
 public:
  static constexpr BytesView stream = "$devices";
  // Stored. The id of a named shadow is the thing's, a zero byte and the name.
  enum class Kind : char {
    presence = 'p',
    state = 's',
    guard = 'g',
    shadow = 'n',
    shadows = 'i',
    lorawan = 'l',
    // These need device_records_version.
    unfit_values = 'u',
    waiting_guard = 'w',
    hold = 'h'
  };
  struct Name {
    Kind kind = Kind::presence;
    BytesView id;
    BytesView device() const { return id.substr(0, id.find('\0')); }
  };

  // Each returns null if there is no such row. A later write invalidates the pointer.
  static const Bytes* committed(const LaneState& lane, Name name);
  const Bytes* latest(const LaneState& lane, Name name) const;
  // An empty value deletes the row.
  void put(LaneState& lane, Name name, Bytes value, UnitDraft& unit);
  // Returns about how many rows of presence, of state or of shadow indexes the lane has.
  std::size_t count(const LaneState& lane, Kind kind);

  // Calls visit(name, value) for each committed row.
  template <class Visitor>
  static void each(const LaneState& lane, Visitor&& visit) {
    for (const auto& [key, value] : lane.consumers()) {
      if (const auto name = name_of_key(key)) visit(*name, value);
    }
    for (const auto& [key, value] : lane.device_table()) {
      visit(Name{static_cast<Kind>(key.front()), BytesView{key}.substr(1)}, value);
    }
  }

  // Call when a record was applied, or has failed. Returns its name if it is one of these rows.
  std::optional<Name> settle(LaneId lane, const storage::ConsumerPut& record, bool has_failed);
  void settle(const storage::DevicePut& record);
  void forget(LaneId lane);

 private:
  struct Pending {
    LaneId lane = 0;
    std::size_t writes = 0;
    Bytes value;
  };
  struct Counts {
    std::size_t presence = 0, state = 0, shadows = 0;
    std::size_t& of(Kind kind) {
      return kind == Kind::presence ? presence : kind == Kind::state ? state : shadows;
    }
  };
  static std::optional<Name> name_of_key(BytesView key);
  void end_write(const Bytes& consumer);
  static void add(Counts& counts, Kind kind, bool is_added);

  TextMap<Pending> pending_;                                       // By consumer name.
  std::array<std::optional<Counts>, cluster::lane_count> counts_;  // Empty until they are needed.
};

}  // namespace naru::broker
