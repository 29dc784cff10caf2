// broker/app/cluster/lane_carrier.hpp
//
// LaneCarrier does for a node what cluster::LaneMoves asks of it: it reads lanes out of the store,
// writes those that come into it, and asks the shards.
//
// Edge: a thread for reading, and a source of its own at the committer. Its functions are called on
// the cluster's thread; what they are told to call is called on any.
// Owned by Node; store and shards must outlive it, and the committer must end before it.
// Bounded by what LaneMoves lets be under way.
#pragma once

#include <deque>
#include <functional>
#include <limits>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <boost/asio/thread_pool.hpp>

#include "broker/app/store/node_store.hpp"
#include "broker/shard/loop/shards.hpp"
#include "cluster/lanes/move_messages.hpp"
#include "storage/kv/committer.hpp"
#include "storage/tables/lane_reader.hpp"

namespace naru::broker {

class LaneCarrier {
 public:
  using Lanes = std::vector<LaneId>;
  using Told = std::function<void(bool)>;

  // failed: the store has, and not for want of room.
  LaneCarrier(NodeStore& store, const Shards& shards, std::function<void(Errc)> failed)
      : store_(store), shards_(shards), failed_(std::move(failed)) {}
  void use(storage::Committer& committer);  // Before it starts.
  void stop() { thread_.join(); }

  // On every shard. told: whether all of them said yes.
  void ask(const std::function<bool(ShardCore&)>& question, Told told);

  // Disconnects up to `shard_max` clients on each shard, and up to `node_max` in all. `told` gets
  // the number of connections that there were before.
  void send_away(std::size_t shard_max, std::size_t node_max,
                 const std::function<void(std::size_t left)>& told);
  static constexpr std::size_t unpaced = std::numeric_limits<std::int32_t>::max();

  // ---- going ----
  // The copy begins with what is committed from here on; then read_on() has the rest.
  void copy(const Lanes& lanes, const std::function<void(Bytes)>& committed, Told begun);
  void end_copy();
  void read_on(std::size_t bytes,
               std::function<void(std::vector<Bytes>, std::string failure)> told);
  // arrives: they are to come behind it.
  void erase(const Lanes& lanes, bool arrives, Told told);

  // ---- coming ----
  // False: there was no room, or a record is none of these lanes.
  void write(const cluster::move::Piece& piece, const Lanes& lanes, Told told);
  // Puts them beside their shards, to be led when this node is their home. Times are those of now.
  void load(const Lanes& lanes, StoreMillis now, WallMillis wall, Told told);

 private:
  struct Written {
    std::size_t open = 0;  // Units without an outcome.
    bool failed = false;
    Told told;
  };
  void submit(std::vector<storage::CommitUnit>&& units, Told told);
  void on_outcomes(const std::vector<storage::CommitOutcome>& outcomes);

  NodeStore& store_;
  const Shards& shards_;
  const std::function<void(Errc)> failed_;
  storage::Committer* committer_ = nullptr;
  std::size_t source_ = 0;
  std::shared_ptr<storage::LaneReader> reader_;

  std::mutex mutex_;  // Around what the committer answers.
  std::deque<Written> written_;
  Lanes arriving_;                      // For which erase() has made room.
  std::vector<std::uint64_t> entries_;  // Of the journal, since then.
  boost::asio::thread_pool thread_{1};
};

}  // namespace naru::broker
