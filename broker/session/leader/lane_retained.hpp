// broker/session/leader/lane_retained.hpp
//
// LaneRetained keeps the retained messages of the topics that hash to this shard. In a cluster
// every node has all of them: each tells the others what is put on it, and asks for everything when
// one comes that it could not reach. Of a cleared topic each knows when that was, until all do: a
// member that is away may come back with what was there before.
//
// A retained message is visible to new subscribers as soon as it is numbered, before it is on
// disk: a subscriber that came too late for the live message must not get an older one. What
// PUBACK promises still waits for the commit.
//
// Sans-IO. Lives on one shard. Owned by LaneParts.
// Bounded by: one message for each topic, on what the disk has room for.
#pragma once

#include <map>
#include <set>
#include <tuple>
#include <vector>

#include "broker/mqtt/routing/retained_index.hpp"
#include "broker/session/leader/lane_context.hpp"
#include "broker/session/leader/retained_catch_up.hpp"
#include "broker/session/leader/retained_quorum.hpp"
#include "storage/base/recent_map.hpp"

namespace naru::broker {

class LaneRetained {
 public:
  explicit LaneRetained(LaneContext& context);

  // ---- with other nodes ----
  void on(hop::RetainedCopy& copy);
  void on(const hop::RetainedStore& store);
  void on(const hop::RetainedStored& stored) { quorum_.on(stored); }
  void on(const hop::RetainedWalk& walk);
  void on(hop::RetainedWalked& walked);
  void find(MemberNumber node, const ClusterView& before);
  void lose(MemberNumber node);
  RetainedCatchUp& catch_up() { return catch_up_; }
  void on(hop::RetainedCleared& cleared);
  void on(const hop::RetainedHeard& heard);
  // That a topic was cleared is known until every member has it on disk.
  void forget_cleared();

  void on(hop::RetainedPut& put);
  hop::RetainedFound find(const hop::RetainedQuery& query, std::size_t topics) const;
  // For the API; `request` is answered when it is on disk. False: none of these topics has one.
  bool clear(const std::vector<Bytes>& topics, std::uint64_t request);
  void load(BytesView topic, std::uint64_t version, storage::MessageRef message);
  void expire();
  // It was not written: what readers have seen is tried again by retry(), so that a start finds it.
  void failed(Bytes topic) { failed_.insert(std::move(topic)); }
  void retry();
  const RetainedIndex& index() const { return index_; }

 private:
  void store(BytesView topic, const storage::MessageRef& message, ReplyTo reply);
  void write(BytesView topic, std::uint64_t version, const storage::MessageRef& message,
             ReplyTo reply);
  bool needs_quorum(const ReplyTo& reply) const {
    return reply.number != 0 && context_.settings.cluster.needs_second_copy;
  }
  void tell(BytesView topic, std::uint64_t version, const storage::MessageRef& message);
  void end_clears();
  // Clears the topic if its message is one of `withdrawn_`.
  void drop_if_withdrawn(BytesView topic);

  // A version is a hybrid clock's time and the node: later than any that this shard has seen, and
  // never the same on two nodes.
  std::uint64_t next_version();
  std::uint64_t put_next(BytesView topic, const storage::MessageRef& message);  // Into index_.
  void see(std::uint64_t version);
  std::uint64_t newest() const {
    return std::max(clock_, seen_) << node_bits | ((1u << node_bits) - 1);
  }

  struct Asked {  // Whether they all have stored that these were cleared.
    std::uint64_t number = 0;
    std::size_t open = 0;  // Answers that are to come; 0: nobody is asked.
    std::vector<std::pair<Bytes, std::uint64_t>> cleared;  // With their versions.
  };

  LaneContext& context_;
  RetainedIndex index_;
  static constexpr unsigned node_bits = 16 - shard_bits;
  std::uint64_t clock_ = 0;  // Wall milliseconds and a count within them.
  std::uint64_t seen_ = 0;   // The same of other nodes, however far ahead their clocks are.
  std::set<Bytes> failed_;
  // Publishes that are tried until all have them: their second copy would undo what came since.
  RecentMap<storage::Origin, bool> made_{8'192};
  // See RetainedPut::withdraws. The publish itself can arrive after its withdrawal.
  using PublishName = std::tuple<storage::Origin, std::uint64_t, std::uint64_t, WallMillis>;
  RecentMap<PublishName, bool> withdrawn_{1'024};
  Asked asked_;
  std::map<Place, hop::RetainedWalk> early_;  // Of nodes that this one has not found yet.
  std::uint64_t questions_ = 0;
  RetainedQuorum quorum_{context_};
  RetainedCatchUp catch_up_{context_};
};

}  // namespace naru::broker
