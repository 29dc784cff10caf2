// broker/session/front/retained_asker.hpp
//
// RetainedAsker asks all shards for the retained messages that new filters match, so late that
// none is missed: a publish that was matched before the filter was there has put its retained
// copy in place by then, and any later one finds the filter.
//
//   front --RouteFence--> every other shard --FencePassed--> front --RetainedQuery--> every shard
//
// A shard answers a fence behind everything it has matched (ShardOutput::fences); hops of one
// shard to another arrive in order, so the query comes behind those copies. In a cluster every node
// has all of them: its publisher's shard gives one to the topic's, and that to the other nodes. So
// two rounds of fences go to their shards first; the own ones answer theirs behind what has come
// from other nodes. SUBACK waits for the fence, and what its client sends after SUBSCRIBE is read
// when all shards have given their first answer: so it comes once, and behind what was there
// before it.
//
// A shard answers in steps, each a part of what there is as of the first: what is put later has
// found the filter. The next step is asked for when the subscriber has taken the last; of a clean
// session go_on() says so, of a lasting one its lane asks when the last is on disk; where some of
// that went to the connection with QoS 0, the lane leaves it to go_on() as well.
//
// Sans-IO. Lives on the shard; not thread-safe. Owned by ShardCore. Settings and output must
// outlive it. Bounded by: the SUBSCRIBEs of one round between shards; a next step for each of a
// connected client's and each shard.
#pragma once

#include <optional>

#include <boost/unordered/unordered_flat_map.hpp>

#include "broker/session/context/fences.hpp"
#include "broker/session/context/retained_watch.hpp"
#include "broker/session/context/shard_output.hpp"
#include "broker/session/front/connection.hpp"

namespace naru::broker {

class RetainedAsker {
 public:
  RetainedAsker(const ShardSettings& settings, ShardOutput& output, RetainedWatch& watch,
                Fences& fences)
      : settings_{settings}, output_{output}, watch_{watch}, fences_{fences} {}

  // REQUIRES: the filters are in the route table. No filters: nothing is asked.
  // True: SUBACK may go out; else it has to wait until passed() returns it.
  [[nodiscard]] bool ask(hop::RetainedQuery query, const hop::Subscribed& suback);
  std::optional<hop::Subscribed> passed(std::uint64_t ticket);  // Of Fences.
  RetainedWatch& watch() { return watch_; }

  // Keeps the next step, if there is one, until its connection goes on.
  void keep(hop::RetainedRest&& rest);
  // Asks for one next step if the client has taken what there was.
  void go_on(const Connection& c);
  // Asks for no more of one filter.
  void forget(ConnectionId connection, BytesView filter);
  // The connection has ended. A session that outlives it is to have what is to be in its queue.
  void end(ConnectionId connection);
  void go_on_without(hop::RetainedRest&& rest);

 private:
  struct Waiting {
    hop::RetainedQuery query;
    hop::Subscribed suback;
    unsigned rounds = 0;  // Of fences, still to come.
  };
  bool go_on(Waiting waiting);
  void send(const hop::RetainedQuery& query);
  void send_on(hop::RetainedRest&& rest);

  const ShardSettings& settings_;
  ShardOutput& output_;
  RetainedWatch& watch_;
  Fences& fences_;
  boost::unordered_flat_map<std::uint64_t, Waiting> waiting_;  // By ticket.
  boost::unordered_flat_map<ConnectionId, std::vector<hop::RetainedRest>> rests_;
};

}  // namespace naru::broker
