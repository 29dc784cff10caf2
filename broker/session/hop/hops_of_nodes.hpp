// broker/session/hop/hops_of_nodes.hpp
//
// What only a node in a cluster has to say. See broker/session/hop/hop.hpp.
//
// Sans-IO values; all can be encoded. Frozen like records: they go from node to node.
#pragma once

#include "broker/session/hop/hops_to_front.hpp"
#include "broker/session/hop/hops_to_lane.hpp"

namespace naru::broker::hop {

// A publish that somebody there wants. Its shard matches it again and takes it on from there.
struct Forward {
  Carried message;
  PublisherId from;  // Its route row, for no-local.
  Route::Kind from_kind = Route::Kind::connection;
  bool live = false;          // To clean sessions that are connected there.
  std::vector<LaneId> lanes;  // To what these have: sessions and groups.
  Repeat repeat = Repeat::none;
  ReplyTo reply;
  template <class Archive>
  void fields(Archive& a) {
    a(message, from, from_kind, live, lanes, repeat, reply);
  }
};
// In a replicated cluster: a publish for the sessions and groups of lanes that one shard leads.
// That shard matches it again, and answers for each lane separately.
struct Enqueue {
  struct Lane {
    LaneId lane = 0;
    std::uint64_t number = 0;  // Takes the place of reply.number.

    template <class Archive>
    void fields(Archive& a) {
      a(lane, number);
    }
  };
  Carried message;
  Route::Kind from_kind = Route::Kind::connection;  // With reply.publisher, for No Local.
  bool live = false;  // Also for subscriptions with QoS 0, which get it at most once.
  Repeat repeat = Repeat::none;
  std::vector<Lane> lanes;  // Ascending.
  ReplyTo reply;

  template <class Archive>
  void fields(Archive& a) {
    a(message, from_kind, live, repeat, lanes, reply);
  }
};

struct RoutesAdded {  // In this node's table; `then` follows when other nodes have them, too.
  Place to = 0;
  Subscribed then;
  template <class Archive>
  void fields(Archive& a) {
    a(to, then);
  }
};
struct Present {  // It was connected while its lane had no leader; its session is clean.
  Attach as;
  template <class Archive>
  void fields(Archive& a) {
    a(as);
  }
};
struct RetainedCopy {  // Every node has all of them; the newest version wins.
  std::uint64_t version = 0;
  Bytes topic;
  Carried message;  // Empty: it was cleared.
  template <class Archive>
  void fields(Archive& a) {
    a(version, topic, message);
  }
};
struct RetainedWalk {  // What has the shard behind this topic? From one that was out of reach.
  Place to = 0;
  Bytes after;
  template <class Archive>
  void fields(Archive& a) {
    a(to, after);
  }
};
struct RetainedWalked {
  std::vector<RetainedCopy> copies;
  Place of = 0;
  Bytes after;  // Where to go on; empty: that was all.
  template <class Archive>
  void fields(Archive& a) {
    a(copies, of, after);
  }
};
struct RetainedCleared {  // Long ago: to be on disk before any node forgets it.
  Place to = 0;
  std::uint64_t number = 0;  // Of the question.
  std::vector<RetainedCopy> copies;
  template <class Archive>
  void fields(Archive& a) {
    a(to, number, copies);
  }
};
// In a replicated cluster: a RetainedCopy that is confirmed by RetainedStored once it is on disk.
struct RetainedStore {
  Place to = 0;
  std::uint64_t number = 0;
  std::uint64_t version = 0;
  Bytes topic;
  Carried message;  // Empty if the topic was cleared.

  template <class Archive>
  void fields(Archive& a) {
    a(to, number, version, topic, message);
  }
};

struct RetainedStored {
  std::uint64_t number = 0;
  MemberNumber by = 0;
  bool is_stored = false;

  template <class Archive>
  void fields(Archive& a) {
    a(number, by, is_stored);
  }
};

struct RetainedHeard {
  std::uint64_t number = 0;
  bool is_stored = false;  // All of it; else it is to be asked again.
  template <class Archive>
  void fields(Archive& a) {
    a(number, is_stored);
  }
};
struct OriginsAsk {  // Does that lane owe them still? Who was away may have missed that it does
                     // not.
  Place to = 0;
  LaneId lane = 0;
  std::vector<storage::OriginForgotten> origins;
  template <class Archive>
  void fields(Archive& a) {
    a(to, lane, origins);
  }
};
struct OriginsForget {  // Those that it does not.
  std::vector<storage::OriginForgotten> origins;
  template <class Archive>
  void fields(Archive& a) {
    a(origins);
  }
};

}  // namespace naru::broker::hop
