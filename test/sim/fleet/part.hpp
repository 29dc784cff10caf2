// test/sim/fleet/part.hpp
//
// A Part is one feature or one kind of fault in a simulated fleet, with the checker of its promise.
// Its constructor changes the servers' options and the cars, before any node has started.
#pragma once

#include <string>

#include "broker/calls/node_facts.hpp"

namespace naru::test {

class Car;
class Server;

inline constexpr WallMillis no_event = ~WallMillis{0};
inline constexpr WallMillis minute_ms = 60'000, hour_ms = 60 * minute_ms, day_ms = 24 * hour_ms;

// A car's report that has left the broker, through a sink or the API.
struct Sighting {
  const Car& car;
  std::size_t serial;
  WallMillis asked_at;     // The broker began to read or send it at this time or later.
  std::string_view where;  // For messages.
};

class Part {
 public:
  virtual ~Part() = default;

  virtual void step() {}
  // Time is skipped only while no part is busy, and only up to the earliest next_event().
  virtual bool is_busy() const { return false; }
  virtual WallMillis next_event() const { return no_event; }

  virtual void on_start(Server&) {}
  virtual void on_stop(Server&) {}  // Its node still exists.
  virtual void on_sighting(const Sighting&) {}
  // Data is lost or refused right now, and the status of this server must show that.
  virtual void on_harm(Server&, const std::string& /*what*/) {}
  virtual void add_facts(const Server&, broker::NodeFacts&) const {}
  virtual bool pause_sink(Server&, std::string_view /*name*/, bool /*is_paused*/) { return false; }

  // The faults end: the part ends its own, and starts no new work.
  virtual void calm() {}
  // After calm(): returns what has not come to rest, or an empty string.
  virtual std::string unsettled() const { return {}; }
  // Called once everything is at rest. It reports through World::fail(), and may run the world.
  virtual void check() {}
};

}  // namespace naru::test
