// broker/session/context/client_traces.hpp
//
// ClientTraces holds the traces of `naru clients trace` on one shard: which client ids are traced,
// and the lines that the API has not read yet. The front's Tracer and the lanes add the lines.
//
// No IO. Used on one shard's thread and owned by ShardOutput. Bounded by traces_max TraceBuffers.
#pragma once

#include <cstdint>
#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct TraceLine {
  enum class Direction : std::uint8_t { in, out, broker };

  Direction direction = Direction::broker;
  Bytes type{};         // That of the packet, or of the broker's decision.
  Bytes fields = "{}";  // A JSON object.
  Bytes payload{};      // Empty unless it may be shown.
  Bytes address{};      // Of the connection. Empty for a decision of the client's lane.
  WallMillis at = 0;
};

// Keeps the oldest lines, and counts those that exceed its limits.
struct TraceBuffer {
  static constexpr std::size_t lines_max = 2'000, bytes_max = 512u << 10;

  void add(TraceLine line);

  std::vector<TraceLine> lines;
  std::size_t bytes = 0;
  std::uint64_t dropped = 0;
};

struct TraceSpec {
  static constexpr std::size_t payload_bytes_max = 4'096;

  Bytes id, client_id;
  Millis remaining{0};            // The time for which it records.
  std::size_t payload_bytes = 0;  // Payloads are cut to this length.
};

// Why the broker has dropped a message for a client.
enum class DropCause : std::uint8_t { queue_full, expired, too_large, slow, lost };

// `topic` is empty if it is unknown.
TraceLine describe_drop(DropCause cause, BytesView topic);

class ClientTraces {
 public:
  static constexpr std::size_t traces_max = 8;
  // A trace that is not read for this long is deleted, since its reader is gone.
  static constexpr Seconds lease{15};

  struct Trace {
    TraceSpec spec;
    Instant ends_at, lease_ends_at;
    TraceBuffer unread;
  };

  void on_time(Instant now, WallMillis wall) {
    now_ = now;
    wall_ = wall;
    if (!empty()) delete_abandoned();
  }
  WallMillis wall() const { return wall_; }
  bool empty() const { return traces_.empty(); }

  // Returns null if traces_max exist. Both results are valid until a trace is started or deleted.
  Trace* start(TraceSpec spec);
  // Returns null if there is none. Otherwise renews its lease and updates `spec.remaining`.
  Trace* renew(BytesView id);
  void erase(BytesView id);

  // Returns true if a trace records this client id now.
  bool records(BytesView client_id) const;
  // Gives the line to each trace that records this client id. A line without a time gets one.
  void add(BytesView client_id, const TraceLine& line);
  void note_drop(BytesView client_id, DropCause cause, BytesView topic) {
    if (!empty() && records(client_id)) add(client_id, describe_drop(cause, topic));
  }

 private:
  void delete_abandoned();

  std::vector<Trace> traces_;
  Instant now_;
  WallMillis wall_ = 0;
};

}  // namespace naru::broker
