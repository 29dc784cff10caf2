// broker/fleet/lorawan/lorawan_row.hpp
//
// LorawanRow is what a lane stores of a LoRaWAN device, beside its presence and state.
//
// No IO. A value. Its fields are a stored format.
#pragma once

#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct LorawanRow {
  // A burst can be as long as the Receive Maximum, and all of it may be resent.
  static constexpr std::size_t events_kept = 64, burst_events_max = 1'024;
  static constexpr WallMillis burst_gap = 1'000;
  static constexpr std::size_t downlinks_max = 32;

  // A command that was published to ChirpStack. The time tells it from a later one with its id.
  struct Downlink {
    Bytes command;
    WallMillis created_at = 0;

    bool operator==(const Downlink&) const = default;
    template <class Archive>
    void fields(Archive& a) {
      a(command, created_at);
    }
  };

  Bytes application;                  // Of its last uplink. Empty if there is no such row.
  std::vector<std::uint64_t> events;  // The keys of the last ones, oldest first.
  WallMillis last_event_at = 0;
  std::vector<Downlink> downlinks;

  template <class Archive>
  void fields(Archive& a) {
    a(application, events, last_event_at, downlinks);
  }

  void add_event(std::uint64_t key, WallMillis now) {
    const std::size_t limit = now < last_event_at + burst_gap ? burst_events_max : events_kept;
    events.push_back(key);
    if (events.size() > limit)
      events.erase(events.begin(), events.end() - static_cast<std::ptrdiff_t>(limit));
    last_event_at = now;
  }
};

}  // namespace naru::broker
