// broker/session/hop/node_mail.hpp
//
// NodeMail is what one node of a cluster says to another, in this order: how many shards it has,
// what is wanted on it (broker/mqtt/routing/node_routes.hpp), then news of that and hops as they
// come. Hops follow the news that were there before them; so a fence stands behind the filters that
// it is about.
//
// Sans-IO values, as bytes on a link that keeps their order and loses none. Any thread. Bounded:
// what a mail has is cut at mail_bytes, so that it is that and one hop at most. What is no such
// mail is refused and changes nothing.
// Store time is each node's own: what a hop says of it is turned into the reader's.
#pragma once

#include <variant>
#include <vector>

#include "broker/mqtt/routing/node_routes.hpp"
#include "broker/session/hop/hop.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

inline constexpr std::size_t mail_bytes = 64 * 1024;  // A shard does such a mail in one go.

namespace mail {

struct Greeting {
  std::uint16_t shards = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(shards);
  }
};
struct Routes {
  std::vector<RouteNews> news;  // None: all is told that lanes want which it has got.
  template <class Archive>
  void fields(Archive& a) {
    a(news);
  }
};
// Several sessions or streams get one message, which goes with the first of them.
struct SharedMessage {
  std::uint32_t hop = 0;   // Lacks it.
  std::uint32_t from = 0;  // Has it, and comes before.
  template <class Archive>
  void fields(Archive& a) {
    a(hop, from);
  }
};
struct Hops {
  std::uint16_t shard = 0;  // Of the reader.
  StoreMillis sent_at = 0;
  Blocks hops;  // Each encoded.
  std::vector<SharedMessage> shared;
  template <class Archive>
  void fields(Archive& a) {
    a(shard, sent_at, hops, shared);
  }
};

// What did the lanes of that node want, which is dead? Who knows, answers. 0: what does the asked
// one want?
struct RoutesAsk {
  MemberNumber of = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(of);
  }
};
struct RoutesOf {
  MemberNumber of = 0;
  std::vector<RouteNews> news;
  template <class Archive>
  void fields(Archive& a) {
    a(of, news);
  }
};

struct Placed {  // Lanes have changed their home, and what follows rests on that.
  Bytes directory;
  template <class Archive>
  void fields(Archive& a) {
    a(directory);
  }
};
struct Busy {  // The sender's shards are behind with what they have been sent, or no longer.
  bool is_busy = false;
  template <class Archive>
  void fields(Archive& a) {
    a(is_busy);
  }
};
// The table that the sender has begun has only routes of lanes.
struct OnlyLaneRoutes {
  template <class Archive>
  void fields(Archive& /*a*/) {}
};
struct Leading {  // broker/replication/leader_messages.hpp
  Bytes message;

  template <class Archive>
  void fields(Archive& a) {
    a(message);
  }
};

struct Moving {  // cluster/lanes/move_messages.hpp
  Bytes message;
  template <class Archive>
  void fields(Archive& a) {
    a(message);
  }
};

}  // namespace mail

using NodeMail =
    std::variant<mail::Greeting, mail::Routes, mail::Hops, mail::RoutesAsk, mail::RoutesOf,
                 mail::Placed, mail::Moving, mail::Busy, mail::Leading, mail::OnlyLaneRoutes>;

Bytes encode_mail(const NodeMail& mail);
// The appends of several rules carry their message once.
std::vector<Bytes> encode_hops(Place to, StoreMillis now, const std::vector<Hop>& hops);
// of: whose they are; 0: the sender's own.
std::vector<Bytes> encode_routes(std::vector<RouteNews> news, MemberNumber of = 0);
bool decode_mail(BytesView bytes, NodeMail& mail);
// now: by the reader's store time, when it was sent. Puts them behind what `hops` has. False: one
// of them is no hop, or lacks its message.
bool decode_hops(const mail::Hops& mail, StoreMillis now, std::vector<Hop>& hops);

}  // namespace naru::broker
