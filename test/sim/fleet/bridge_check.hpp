// test/sim/fleet/bridge_check.hpp
//
// BridgeCheck checks what deploy/guide/pi-in-a-car.md and bridges.md promise about reports:
//
// - Each report that the Pi has acknowledged reaches the stream of the fleet's broker, unless the
//   Pi has counted it as dropped.
// - The first copies are in order, and only a new connection causes another copy.
// - A report that has waited does not look live, and has the date at which the Pi received it.
//
// It reads the bridge's packets, and keeps DataEvents::bridged. It reads the stream through the API
// soon after each PUBACK, and with the feature `bridged-dates` the dates through a subscriber.
#pragma once

#include "test/sim/fleet/world.hpp"

namespace naru::test {

class BridgeCheck {
 public:
  BridgeCheck(World& world, const std::vector<Car*>& cars);

  // ---- the connection to the fleet's broker
  void on_sent(BytesView packets);
  // Returns true if the fleet's broker has accepted a publish.
  bool on_received(BytesView bytes, Server& server);
  void on_link_end() { link_ = {}; }
  bool awaits_answer() const { return !link_.in_flight.empty(); }

  void step();
  WallMillis next_event() const;
  bool has_read_all() const;
  // Takes the number of messages that the Pi has counted as dropped, in all its runs.
  void check(std::uint64_t dropped);

 private:
  struct Passage {
    std::uint16_t copies = 0;  // In the stream.
  };
  struct Track {
    Car* car = nullptr;
    std::vector<Report>* at_broker = nullptr;  // In DataEvents::bridged.
    std::vector<Passage> passages{};           // By serial.
    std::vector<std::size_t> unread{};  // Acknowledged, and not looked for in the stream yet.
    std::size_t next_serial = 0;        // After the highest one in the stream.
    Bytes cursor{};                     // Empty before the first read.
    bool is_reading = false;
    WallMillis read_at = 0, read_pause = 0;  // After a failed read.
    WallMillis lost_at = 0;                  // When a read last reported deleted records.

    bool wants_read() const { return !is_reading && (cursor.empty() || !unread.empty()); }
  };
  struct Sent {
    Track* track = nullptr;  // Null unless it is a report.
    std::size_t serial = 0;
  };
  struct Link {
    Bytes unread;
    std::map<std::uint16_t, Bytes> aliases;
    std::map<mqtt::PacketId, Sent> in_flight;
    std::map<std::pair<Bytes, std::size_t>, unsigned> copies;  // By car and serial.
  };

  Sent identify(BytesView topic, BytesView payload);
  void on_publish(const mqtt::Publish& publish);
  void read(Track& track);
  void on_page(Track& track, const Reply& reply, WallMillis asked_at, std::size_t awaited);
  void on_record(Track& track, std::size_t serial);
  bool may_be_gone(const Track& track, std::size_t serial) const;
  void check_date(const mqtt::Publish& message);

  World& world_;
  std::deque<Track> tracks_;
  Link link_;
};

}  // namespace naru::test
