// broker/services/bans/ban_records.hpp
//
// Reads and changes the records of bans. A change ends when every reachable node has applied it.
//
// Coroutines on shard 0 of the node that leads the record set. CountBanned is served by any node.
#pragma once

#include "broker/auth/ban.hpp"
#include "broker/calls/call.hpp"
#include "broker/calls/wire_fields.hpp"

namespace naru::broker {

struct BanPage {
  std::vector<Ban> bans;
  std::optional<Bytes> next;  // The `after` of the next page, if there is one.
};

// Returns up to `limit` bans in force whose keys follow `after`.
awaitable<Served<BanPage>> read_bans(Call call, Bytes after, std::size_t limit);

struct BanEffect {
  bool was_banned = false;
  std::uint64_t connections = 0;         // Those that the ban ends.
  std::vector<std::uint16_t> uncounted;  // The nodes whose connections are not included.
  std::vector<std::uint16_t> missing;    // The nodes that have not confirmed the ban.
};

// Creates or replaces a ban. Refuses with 507 if there are too many.
awaitable<Served<BanEffect>> store_ban(Call call, Ban ban);
// Returns what store_ban() would, and changes nothing.
awaitable<Served<BanEffect>> preview_ban(Call call, Ban ban);
// Returns the nodes that have not confirmed it. Refuses with 404 unless the ban is in force.
awaitable<Served<std::vector<std::uint16_t>>> remove_ban(Call call, BanTarget target);

// Counts the connections of a node that a ban would end.
struct CountBanned {
  static constexpr BytesView op = "ban_count";
  struct Request {
    Bytes kind, value;
    NARU_WIRE_FIELDS(Request, kind, value)
  };
  struct Reply {
    std::uint64_t connections = 0;
    NARU_WIRE_FIELDS(Reply, connections)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

// Stores the ban of a flapping client id. Refuses with 409 if the client id has a ban. It has a
// released route.
struct BanFlapping {
  static constexpr unsigned stored_status = 201;

  using Request = Ban;
  struct Reply {
    std::optional<std::vector<std::uint16_t>> missing;  // Absent if every node has confirmed it.
    NARU_WIRE_FIELDS(Reply, missing)
  };
  static HttpRequest to_request(const Ban& ban);
  static std::optional<Ban> from_request(const HttpRequest& request);
  static HttpResponse to_response(const Reply& stored);
  static awaitable<Served<Reply>> serve(Call call, Ban ban);
};

}  // namespace naru::broker
