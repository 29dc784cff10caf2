// broker/services/streams/disk_users.hpp
//
// DiskUsers names the streams and offline sessions that hold the most data.
//
// Coroutines on shard 0. The counting runs on each shard, through visit_led_lanes().
#pragma once

#include <string>
#include <vector>

#include "broker/calls/control.hpp"
#include "broker/net/http/json_text.hpp"

namespace naru::broker {

enum class DiskUserKind : std::uint8_t { stream, offline_session, other_queues };

struct DiskUsers {
  struct User {
    DiskUserKind kind = DiskUserKind::stream;
    Bytes name;               // Empty for other_queues.
    std::uint64_t bytes = 0;  // Before compression.
  };

  // Adds to the user of that kind and name, if there is one.
  void add(const User& user);
  // Sorts the users, and drops all but the largest.
  void keep_largest();

  std::vector<User> largest;
  std::uint64_t bytes = 0;    // Of all streams and queues in the lanes that this node leads.
  std::uint64_t clients = 0;  // That were examined, as a measure of the work.
};

// Counts the lanes that this node leads. With `asks_others`, `largest` covers the whole cluster.
awaitable<DiskUsers> find_disk_users(Control* control, bool asks_others);

Json disk_users_json(const DiskUsers& users);
// Returns "largest users: ...", or an empty string if there are none.
std::string describe_disk_users(const DiskUsers& users);

}  // namespace naru::broker
