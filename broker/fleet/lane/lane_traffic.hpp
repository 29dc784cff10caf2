// broker/fleet/lane/lane_traffic.hpp
//
// LaneTraffic adds up what the fronts report of each device: its bytes, its connects and the time
// of its last packet. The counts are stored once in `save_interval` and at a stop, so a crash or a
// change of leader loses the newer ones. The time is not stored, because the fronts repeat it.
//
// No IO. Used on one shard. Owned by LaneFleet. It has an entry for each device with a presence row
// that is connected, or whose counts are not stored yet.
#pragma once

#include <functional>

#include "broker/fleet/device/traffic_row.hpp"
#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

class LaneClients;

class LaneTraffic {
 public:
  static constexpr StoreMillis save_interval = 300'000;
  // Where writes wear an SD card, a device's counts wait until they have grown by this much. Pings
  // over TCP take weeks for that.
  static constexpr std::uint64_t sd_card_bytes_min = std::uint64_t{256} * 1024;

  LaneTraffic(LaneContext& context, DeviceRows& rows, const LaneClients& clients)
      : context_(context), rows_(rows), clients_(clients) {}

  void on(const hop::Traffic& traffic);
  // For a device that has no connection of its own.
  void note_packet(LaneState& lane, BytesView device, WallMillis at);
  void forget(BytesView device) { devices_.of(device).erase(device); }
  // Call regularly. It saves the lanes in turn.
  void tick();
  void save_all();

  // Returns 0 if this leader knows of no packet.
  WallMillis last_packet(BytesView device) const;
  // Returns the counts of today and of this month.
  TrafficRow find(const LaneState& lane, BytesView device) const;
  // The same for each device that has counts, in no order.
  void each(const LaneState& lane,
            const std::function<void(BytesView, const TrafficRow&)>& visit) const;

 private:
  struct Device {
    TrafficRow counts;  // Includes the stored ones.
    std::uint64_t unsaved_bytes = 0;
    WallMillis last_packet = 0;
  };

  // Returns null for a client that is no known device.
  Device* find_or_load(const LaneState& lane, BytesView device);
  TrafficRow decode(const Bytes* stored) const;
  // Stores the counts that have grown by `bytes_min` or more.
  void save(LaneId id, std::uint64_t bytes_min);

  LaneContext& context_;
  DeviceRows& rows_;
  const LaneClients& clients_;
  LaneLocal<TextMap<Device>> devices_{context_.leading};
  std::uint64_t turn_ =
      0;  // The last lane's turn that tick() has taken, counted from store time 0.
};

}  // namespace naru::broker
