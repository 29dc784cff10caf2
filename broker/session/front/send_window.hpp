// broker/session/front/send_window.hpp
//
// SendWindow follows the QoS 1 and QoS 2 messages on their way to one client with a clean session.
// It picks packet ids and keeps within the client's Receive Maximum. Nothing is ever resent: when
// the connection ends, so does the session, and the messages are not kept.
//
// Sans-IO. Lives on the connection's shard; not thread-safe. Owned by Connection, by value.
// Bounded by: the limits it is given; a client that leaves its oldest message unacknowledged holds
// up new ones when span_max ids are in between. Spec: MQTT 5.0 sections 4.3, 4.9.
//
//   QoS 1   offer -> puback  --on_puback--> free
//   QoS 2   offer -> pubrec  --on_pubrec--> pubcomp --on_pubcomp--> free
#pragma once

#include <cstdint>

#include "broker/mqtt/types.hpp"
#include "broker/session/context/in_flight.hpp"
#include "storage/base/check.hpp"
#include "storage/base/fifo.hpp"
#include "storage/base/lazy.hpp"

namespace naru::broker {

class SendWindow {
 public:
  // REQUIRES: nothing was offered yet.
  void set_limits(const WindowLimits& limits) { limits_ = limits; }
  [[gnu::always_inline]] bool has_room() const {
    if (!open_.is_allocated()) return limits_.messages != 0;
    return open_->in_flight.has_room() && open_->entries.size() < span_max;
  }
  std::size_t in_flight() const { return open_->in_flight.messages(); }
  void note_ack(StoreMillis now) {
    if (open_.is_allocated()) open_.edit().in_flight.note_ack(now);
  }

  // REQUIRES: has_room(). Ids ascend and start again at 1 behind 65535.
  [[gnu::always_inline]] mqtt::PacketId offer(mqtt::Qos qos, std::size_t bytes = 0) {
    NARU_CHECK(has_room());
    if (!open_.is_allocated()) open_.edit().in_flight = InFlight{limits_};
    Open& open = open_.edit();
    const Entry entry{static_cast<std::uint32_t>(bytes),
                      qos == mqtt::Qos::exactly_once ? Awaits::pubrec : Awaits::puback};
    open.entries.push_back(entry);
    open.in_flight.add(static_cast<unsigned>(qos), entry.bytes);
    return id_at(open.entries.size() - 1);
  }
  // Whether the message with this id waits for an acknowledgement of that type next.
  bool awaits(mqtt::PacketType type, mqtt::PacketId id) const {
    const std::size_t place = place_of(id);
    return id != 0 && place < open_->entries.size() &&
           open_->entries[place].awaits == static_cast<Awaits>(type);
  }
  // Each says whether a message with this id waited for it; if not, nothing changes.
  bool on_puback(mqtt::PacketId id) { return finish(id, Awaits::puback); }
  bool on_pubcomp(mqtt::PacketId id) { return finish(id, Awaits::pubcomp); }
  bool on_pubrec(mqtt::PacketId id) {  // Then send PUBREL.
    Entry* const entry = find(id);
    if (entry == nullptr || (entry->awaits != Awaits::pubrec && entry->awaits != Awaits::pubcomp))
      return false;
    entry->awaits = Awaits::pubcomp;
    return true;
  }
  // The client refused the message with its PUBREC.
  bool on_refusal(mqtt::PacketId id) { return finish(id, Awaits::pubrec); }

 private:
  // As mqtt::PacketType numbers them.
  enum class Awaits : std::uint8_t { puback = 4, pubrec = 5, pubcomp = 7, nothing = 0xff };
  static constexpr std::size_t span_max = 32'768, id_count = 65'535;
  struct Entry {
    std::uint32_t bytes;
    Awaits awaits;
  };
  struct Open {
    Fifo<Entry> entries;  // By id; entries[0] has id first + 1.
    InFlight in_flight;
    std::uint16_t first = 0;
  };

  // Returns `number % id_count` without a division. REQUIRES: number < 2 * id_count.
  static std::size_t wrap(std::size_t number) {
    return number < id_count ? number : number - id_count;
  }
  mqtt::PacketId id_at(std::size_t place) const {
    return static_cast<mqtt::PacketId>(wrap(open_->first + place) + 1);
  }
  std::size_t place_of(mqtt::PacketId id) const { return wrap(id_count - 1 + id - open_->first); }
  Entry* find(mqtt::PacketId id) {
    const std::size_t place = place_of(id);
    return id != 0 && place < open_->entries.size() ? &open_.edit().entries[place] : nullptr;
  }
  bool finish(mqtt::PacketId id, Awaits awaited) {
    Entry* const entry = find(id);
    if (entry == nullptr || entry->awaits != awaited) return false;
    entry->awaits = Awaits::nothing;
    Open& open = open_.edit();
    open.in_flight.remove(awaited == Awaits::puback ? 1 : 2, entry->bytes);
    while (!open.entries.empty() && open.entries.front().awaits == Awaits::nothing) {
      open.entries.pop_front();
      open.first = static_cast<std::uint16_t>(wrap(open.first + 1u));
    }
    return true;
  }

  Lazy<Open> open_;  // Most connections never get a message with QoS 1 or 2.
  WindowLimits limits_;
};

}  // namespace naru::broker
