// broker/session/hop/hop_values.hpp
//
// The words that hops are made of: who is connected where, a message on its way, who waits for it.
//
// Sans-IO values; all can be encoded.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <boost/container_hash/hash.hpp>

#include "broker/mqtt/routing/place.hpp"
#include "broker/mqtt/routing/route_table.hpp"
#include "storage/base/archive.hpp"
#include "storage/tables/message.hpp"
#include "storage/tables/records.hpp"

namespace naru::broker {

using LaneId = std::uint16_t;
using storage::SessionNumber;

inline Place place_of(ConnectionId id) { return static_cast<Place>(id >> 48); }

// A message inside a hop: shared on the way between threads, bytes when encoded.
struct Carried {
  storage::MessageRef message;
  Carried() = default;
  Carried(storage::MessageRef m) : message(std::move(m)) {}  // NOLINT: a message is carried.
  void fields(Encoder& a) { a(message ? message->encoded() : BytesView{}); }
  void fields(Decoder& a) {
    Bytes bytes;
    a(bytes);
    message = bytes.empty() ? nullptr : storage::Message::decode(std::move(bytes));
  }
};

// Who publishes: a session of a lane, or a connection of a shard. owner 0: nobody in particular.
struct PublisherId {
  // In a replicated cluster, of the publishes that a spool has acknowledged before the upgrade.
  static constexpr std::uint64_t spool_owner = ~std::uint64_t{0};

  std::uint16_t place = 0;
  std::uint64_t owner = 0;
  bool operator==(const PublisherId&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(place, owner);
  }
};
inline std::size_t hash_value(const PublisherId& id) {
  return boost::hash_value(std::pair{id.place, id.owner});
}

// Who waits for the commit of a publish: a front's (or an outbox's) count of open parts.
struct ReplyTo {
  Place place = 0;
  std::uint64_t number = 0;  // 0: nobody waits.
  PublisherId publisher;
  std::uint64_t heard = 0;  // Its newest failure that is passed on: failed_publishes.hpp.
  template <class Archive>
  void fields(Archive& a) {
    a(place, number, publisher, heard);
  }
};

inline constexpr std::uint8_t retain_flag = 4;  // Of Delivery::options.
// Of Delivery::options: not where its client is the sender, whose session may be another by now.
inline constexpr std::uint8_t not_to_sender = 16;
// Of storage::Reference::options: a retained message for a new subscription, and no publish.
// Of Delivery::options: a replayed delta or job notice, which no filter has matched yet.
inline constexpr std::uint8_t copy_flag = 32;

// Whether a message may come to a lane more than once, under its origin.
enum class Repeat : std::uint8_t {
  none,
  owed,      // An outbox tries until it knows that it is stored; until then its lanes know it.
  in_doubt,  // From a spool: it may have come just before a link broke, which is known for a while.
};

struct Delivery {
  Route::Kind kind = Route::Kind::connection;
  std::uint16_t place = 0;
  std::uint64_t owner = 0;
  std::uint8_t options = 0;  // As in storage::Reference: QoS to deliver with, retain flag.
  std::vector<std::uint32_t> subscription_ids;
  template <class Archive>
  void fields(Archive& a) {
    a(kind, place, owner, options, subscription_ids);
  }
};

}  // namespace naru::broker
