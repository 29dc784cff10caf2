// broker/services/streams/disk_users.cpp
#include "broker/services/streams/disk_users.hpp"

#include <algorithm>
#include <array>

#include <nlohmann/json.hpp>

#include "broker/calls/peer_read.hpp"
#include "broker/services/streams/lane_tally.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/format_size.hpp"

namespace naru::broker {

struct DiskSurvey {
  DiskUsers sessions;  // `largest` has only offline sessions; `bytes` is that of all queues.
  std::map<Bytes, std::uint64_t> streams;
};

namespace {

constexpr std::size_t disk_users_max = 10;
// The API's names, in the order of DiskUserKind.
constexpr std::array<std::string_view, 3> disk_user_kinds{"stream", "offline_session",
                                                          "other_queues"};

// A kind that only a later release has is described as other queues.
DiskUserKind parse_disk_user_kind(std::string_view name) {
  const auto* const found = std::ranges::find(disk_user_kinds, name);
  if (found == disk_user_kinds.end()) return DiskUserKind::other_queues;
  return static_cast<DiskUserKind>(found - disk_user_kinds.begin());
}

// Returns the number of clients in the lane.
std::size_t survey_lane(const LaneState& lane, DiskSurvey& survey) {
  for (const auto& [name, stream] : lane.streams()) survey.streams[name] += stream.bytes();
  DiskUsers& sessions = survey.sessions;
  std::size_t clients = 0;
  for (const auto& [client_id, client] : lane.clients()) {
    ++clients;
    if (!client.session) continue;
    const std::uint64_t bytes = client.session->queue.bytes();
    sessions.bytes += bytes;
    if (bytes == 0 || client.row.connected || client.session->group) continue;
    if (sessions.largest.size() == disk_users_max && bytes <= sessions.largest.back().bytes)
      continue;
    sessions.largest.push_back({DiskUserKind::offline_session, Bytes{client_id}, bytes});
    sessions.keep_largest();
  }
  sessions.clients += clients;
  return clients;
}

DiskUsers users_in(const DiskSurvey& survey) {
  DiskUsers users = survey.sessions;
  std::uint64_t unnamed = users.bytes;
  for (const DiskUsers::User& each : users.largest) unnamed -= each.bytes;
  users.add({DiskUserKind::other_queues, {}, unnamed});
  for (const auto& [name, bytes] : survey.streams) {
    users.add({DiskUserKind::stream, name, bytes});
    users.bytes += bytes;
  }
  return users;
}

struct ReadDiskUsers {
  struct User {
    Bytes kind, name;
    std::uint64_t bytes = 0;
    NARU_WIRE_FIELDS(User, kind, name, bytes)
  };
  struct Reply {
    std::vector<User> largest_users;
    NARU_WIRE_FIELDS(Reply, largest_users)
  };
  static HttpRequest to_request() { return make_request("GET", "/v1/store"); }
};

// A client chooses its id, and an operator pastes the command into a shell.
std::string describe_offline_session(const Bytes& id, const std::string& size) {
  constexpr std::size_t id_bytes_max = 200;
  const auto is_unsafe = [](unsigned char c) { return c < ' ' || c == 0x7f || c == '`'; };
  if (id.size() > id_bytes_max || std::ranges::any_of(id, is_unsafe))
    return "an offline session (" + size + "; GET /v1/store on its lane's leader has its id)";
  std::string word = id;
  if (!is_alphanumeric_or(id, "_-.:/@")) {
    word = "'";
    for (const char c : id) word += c == '\'' ? std::string{"'\\''"} : std::string{c};
    word += '\'';
  }
  return "offline session " + word + " (" + size + "; delete it with `naru clients forget " +
         (id.starts_with('-') ? "-- " : "") + word + "`)";
}

std::string describe_disk_user(const DiskUsers::User& user) {
  const std::string size = format_size(user.bytes, SizeStyle::estimated);
  if (user.kind == DiskUserKind::offline_session) return describe_offline_session(user.name, size);
  return (user.kind == DiskUserKind::stream ? "stream " + user.name : "other queues") + " (" +
         size + ")";
}

}  // namespace

void DiskUsers::add(const User& user) {
  const auto known = std::ranges::find_if(largest, [&user](const User& each) {
    return each.kind == user.kind && each.name == user.name;
  });
  if (known != largest.end()) {
    known->bytes += user.bytes;
  } else if (user.bytes != 0) {
    largest.push_back(user);
  }
}

void DiskUsers::keep_largest() {
  std::ranges::stable_sort(largest, std::greater{}, &User::bytes);
  if (largest.size() > disk_users_max) largest.resize(disk_users_max);
}

awaitable<DiskUsers> find_disk_users(Control* control, bool asks_others) {
  const auto survey = std::make_shared<DiskSurvey>();
  LaneScanner visit = [survey](const LaneState& lane) { return survey_lane(lane, *survey); };
  co_await visit_led_lanes(control, std::move(visit));
  // The queue of a bridge is its upload, so the status must not advise deleting it.
  if (!survey->sessions.largest.empty()) {
    for (const NodeFacts::Bridge& bridge : control->facts().bridges) {
      std::erase_if(survey->sessions.largest, [&bridge](const DiskUsers::User& each) {
        return !bridge.removed && each.name == bridge.client_id;
      });
    }
  }
  DiskUsers users = users_in(*survey);
  if (asks_others) {
    const auto others = co_await read_other_leaders<ReadDiskUsers>(control);
    for (const ReadDiskUsers::Reply& node : others) {
      for (const ReadDiskUsers::User& each : node.largest_users)
        users.add({parse_disk_user_kind(each.kind), each.name, each.bytes});
    }
  }
  users.keep_largest();
  co_return users;
}

Json disk_users_json(const DiskUsers& users) {
  Json list = Json::array();
  for (const DiskUsers::User& user : users.largest)
    list.push_back({{"kind", disk_user_kinds.at(static_cast<std::size_t>(user.kind))},
                    {"name", user.name},
                    {"bytes", user.bytes}});
  return list;
}

std::string describe_disk_users(const DiskUsers& users) {
  constexpr std::size_t named_max = 3;
  std::string text;
  for (std::size_t i = 0; i < std::min(named_max, users.largest.size()); ++i)
    text += (i == 0 ? "largest users: " : ", ") + describe_disk_user(users.largest[i]);
  return text;
}

}  // namespace naru::broker
