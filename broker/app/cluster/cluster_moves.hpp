// broker/app/cluster/cluster_moves.hpp
//
// ClusterMoves lets lanes of this node change their home, and takes the node out of its cluster:
// cluster::LaneMoves decides, LaneCarrier and NodeCluster do it.
//
// Edge. On the cluster's thread but for LaneControl. Owned by NodeCluster, which must outlive it,
// as must the carrier.
// Bounded by the lanes there are.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <set>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "broker/app/cluster/lane_carrier.hpp"
#include "broker/calls/lane_control.hpp"
#include "broker/peers/peer_hosts.hpp"
#include "broker/session/state/recovery.hpp"
#include "cluster/lanes/lane_moves.hpp"

namespace naru::broker {

class ClusterMoves final : public LaneMover, public LaneControl {
 public:
  // What the cluster and the node do for it.
  struct Ways {
    std::function<void(MemberNumber, Bytes mail)> send;
    std::function<void(const Bytes& kept)> keep;
    std::function<void(const cluster::Directory&)> change;
    std::function<void(bool is_held, std::function<void()> done)> hold;  // On every shard.
    std::function<StoreMillis()> store_now;
  };
  struct Start {
    cluster::Directory directory;  // By which the shards were made.
    MemberNumber self = 0;
    std::uint32_t incarnation = 0;  // Of the store.
    std::uint16_t shards = 0;
    std::function<void(bool accepts)> listen;
    decltype(Recovered::left_behind) left_behind{};
  };
  ClusterMoves(boost::asio::io_context& context, const Clock& clock, LaneCarrier& carrier,
               Ways ways, const Start& start, const cluster::move::Kept& kept);

  // ---- LaneMover ----
  void on_directory(const cluster::Directory& directory) override;
  void on_peers(std::set<MemberNumber> reachable) override;
  bool on_message(MemberNumber from, BytesView message, PeerClock& clock) override;
  void on_time() override;
  void await_groups(std::function<void()> done) override;

  // ---- LaneControl, on any thread ----
  void move(std::vector<std::uint16_t> lanes, std::uint16_t to) override;
  void drain(bool begins) override;
  MovingFacts moving() const override;

 private:
  using Lanes = LaneCarrier::Lanes;
  void carry_out();
  void perform(const cluster::move::Send& send);
  void perform(const cluster::move::Keep& keep) { ways_.keep(keep.kept); }
  void perform(const cluster::move::Change& change) { ways_.change(change.directory); }
  void perform(const cluster::move::HoldPublishes& hold);
  void perform(const cluster::move::Copy& copy);
  void perform(const cluster::move::ReadOn& more);
  void perform(const cluster::move::CopyEnds&) { carrier_.end_copy(); }
  void perform(const cluster::move::Close& close);
  void perform(const cluster::move::Reopen& reopen);
  void perform(const cluster::move::Erase& erase);
  void perform(const cluster::move::Write& write);
  void perform(const cluster::move::Load& load);
  // Again and again until every shard says yes, or `wanted` is no more.
  void ask_until(std::function<bool(ShardCore&)> question, std::function<bool()> wanted,
                 std::function<void()> then);
  void begin_work();
  void end_work();  // On any thread.
  void go_on_draining();
  void send_clients_away(std::size_t most);
  void note_facts();
  // An operator's word: moving() shows the change from now on, the cluster's thread does the work.
  template <class Change, class Work>
  void obey(const Change& change, Work work);
  template <class Work>
  void then(Work work);  // On the cluster's thread, and what follows from it.

  boost::asio::io_context& context_;
  const Clock& clock_;
  LaneCarrier& carrier_;
  const Ways ways_;
  const MemberNumber self_;
  const std::function<void(bool accepts)> listen_;
  cluster::LaneMoves moves_;
  std::optional<cluster::Directory> directory_;
  std::set<MemberNumber> reachable_;
  Lanes taking_;             // Whose records may come.
  std::uint64_t holds_ = 0;  // How often publishes were held or let go.
  std::string refusal_;      // Of what was asked for last.
  bool draining_ = false;
  Instant drain_at_;
  bool is_failure_seen_ = false;  // Of the last move.
  std::size_t connections_ = 0;   // That are still to go.

  mutable std::mutex mutex_;
  std::condition_variable done_;
  std::size_t working_ = 0;  // On what a new directory has to wait for.
  std::size_t words_ = 0;    // Of operators, on their way to the cluster's thread.
  MovingFacts facts_;
};

}  // namespace naru::broker
