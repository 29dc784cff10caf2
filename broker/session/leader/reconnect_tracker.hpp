// broker/session/leader/reconnect_tracker.hpp
//
// ReconnectTracker finds the client ids that flap: within five minutes they connect 20 times, or
// are taken over 10 times. Every id is counted in a fixed table by its hash, which allocates
// nothing. Only an id that reaches a limit is kept by name. Ids that collide in the table can delay
// a finding, but do not cause one.
//
// No IO. Used on one shard. Owned by LaneParts. Bounded by slot_count and flapping_max.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct FlappingClient {
  Bytes client_id;
  std::uint64_t connects = 0, takeovers = 0;
  WallMillis since = 0;        // When the counts began.
  WallMillis last_at = 0;      // Of the last connect or takeover.
  Bytes address;               // Of the last connection.
  Bytes evicted_address;       // Of the last connection that was taken over; empty if unknown.
  bool is_user_name = false;   // Set if the client id equals the user name.
  bool is_taken_over = false;  // Set if at least half of the connects took another one over.
  // The authenticated user of all counted connections, or an empty string if none had one. Nothing
  // if they differ in that.
  std::optional<Bytes> only_user;
};

class ReconnectTracker {
 public:
  struct Arrival {
    BytesView client_id, user, address;
    StoreMillis now = 0;
    WallMillis wall = 0;
    BytesView verified_user{};  // Empty unless the user is authenticated.
  };

  // Call it for each accepted connection.
  void on_connect(const Arrival& arrival);
  // Call it before on_connect() if the arrival evicts another connection.
  void on_takeover(const Arrival& arrival, BytesView evicted_address);
  // Returns null unless the client flaps now.
  const FlappingClient* find(BytesView client_id, StoreMillis now) const;
  std::vector<FlappingClient> flapping(StoreMillis now) const;
  void forget(BytesView client_id);

 private:
  static constexpr std::size_t slot_count = 2'048, flapping_max = 256;

  // The counts of one id since `began_s`. Times are store time in seconds.
  struct Window {
    std::uint32_t tag = 0;  // Of the id's hash.
    std::uint32_t began_s = 0, last_s = 0;
    std::uint16_t connects = 0, takeovers = 0;
    std::uint32_t user_tag = 0;      // Of the hash of the last arrival's verified user.
    bool has_several_users = false;  // Set if that has differed between the arrivals.

    bool is_over(std::uint32_t now_s) const;
    void add(const Arrival& arrival, bool is_takeover);
    bool reaches_limit() const;
  };
  struct Named {
    FlappingClient client;
    Window window;
    std::uint32_t reached_limit_s = 0;  // The last time.

    bool flaps(std::uint32_t now_s) const;
  };

  // Returns null unless the client flaps.
  FlappingClient* count(const Arrival& arrival, bool is_takeover);
  Named* count_in_slot(const Arrival& arrival, bool is_takeover);

  std::array<Window, slot_count> slots_{};
  std::map<Bytes, Named, std::less<>> named_;
  std::uint32_t swept_s_ = 0;  // When the ids that no longer flap were last removed.
};

}  // namespace naru::broker
