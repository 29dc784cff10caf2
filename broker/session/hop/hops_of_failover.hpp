// broker/session/hop/hops_of_failover.hpp
//
// The hops that attach a live connection to the next leader of its replicated lane.
#pragma once

#include <vector>

#include "broker/session/hop/hops_to_lane.hpp"

namespace naru::broker::hop {

// A queued message that has been written to the client and is not finished.
struct OpenDelivery {
  enum class Stage : std::uint8_t { published, received, released };  // After PUBREC, after PUBREL.

  std::uint64_t number = 0;
  Stage stage = Stage::published;

  template <class Archive>
  void fields(Archive& a) {
    a(number, stage);
  }
};

// Answered by Resumed, or by Evict if the session has changed meanwhile.
struct Resume {
  Attach as;  // Without its will, which the lane has.
  std::uint64_t epoch = 0;
  bool has_will = false;
  // Each queue entry up to this one is finished, unless it is in `open`.
  std::uint64_t written_through = 0;
  std::vector<OpenDelivery> open;  // Ascending.

  template <class Archive>
  void fields(Archive& a) {
    a(as, epoch, has_will, written_through, open);
  }
};

struct Resumed {
  ConnectionId connection = 0;
  Place leader = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(connection, leader);
  }
};

// The client answered this queued message with PUBREC on an earlier connection. Without this hop,
// the front would count it as finished once it has written a later one.
struct ReleasePending {
  ConnectionId connection = 0;
  std::uint64_t number = 0;
  Place leader = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(connection, number, leader);
  }
};

// A Detach that an earlier leader may not have committed. It is ignored unless the connection of
// this epoch was the client's last.
struct DetachAgain {
  Detach detach;
  std::uint64_t epoch = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(detach, epoch);
  }
};

}  // namespace naru::broker::hop
