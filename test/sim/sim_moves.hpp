// test/sim/sim_moves.hpp
//
// SimMoves does for a simulated node what broker/app/cluster/cluster_moves.hpp does for a real one,
// while lanes change their home; what takes time there takes some steps here.
//
// Sans-IO: time goes in, a seed decides. Lives on one thread. Owned by SimNode; what it works on
// must outlive it. Bounded by one move each way.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "broker/peers/peer_hosts.hpp"
#include "broker/session/state/recovery.hpp"
#include "broker/shard/shard_core.hpp"
#include "cluster/lanes/lane_moves.hpp"
#include "storage/base/rng.hpp"
#include "storage/tables/lane_reader.hpp"
#include "test/sim/model_committer.hpp"
#include "test/sim/sim_peer_io.hpp"

namespace naru::test {

// What a node keeps beside its store: it outlives the process.
struct SimClusterFile {
  cluster::Directory directory;
  cluster::move::Kept moving;
  bool leads(broker::MemberNumber member, broker::LaneId lane) const;
};

class SimMoves final : public broker::LaneMover {
 public:
  struct Node {
    storage::FaultKv& disk;
    storage::Horizon& horizon;
    std::vector<std::unique_ptr<broker::ShardCore>>& shards;
    ModelCommitter& committer;  // Its last source is ours.
    SimClusterFile& file;
    std::uint64_t id = 0;
    std::uint32_t incarnation = 0;
    decltype(broker::Recovered::left_behind) left_behind;
    SimPeerIo& peers;
  };
  SimMoves(Node node, broker::MemberNumber self, Rng rng);

  void on_directory(const cluster::Directory& directory) override;
  void on_peers(std::set<broker::MemberNumber> reachable) override;
  bool on_message(broker::MemberNumber from, BytesView message, broker::PeerClock& clock) override;
  void on_time() override;
  void await_groups(std::function<void()> done) override;
  void on_applied(const storage::Record& record);
  void on_outcomes(const std::vector<storage::CommitOutcome>& outcomes);
  void step();
  std::string want(const std::vector<broker::LaneId>& lanes, broker::MemberNumber to) {
    return moves_.want(lanes, to);
  }
  bool idle() const { return moves_.wanted() == 0 && later_.empty() && written_.empty(); }

 private:
  struct Written {
    std::size_t open = 0;
    bool failed = false;
    std::function<void(bool)> told;
  };
  using Lanes = std::vector<broker::LaneId>;
  void carry_out();
  void perform(const cluster::move::Send& send);
  void perform(const cluster::move::Keep& keep);
  void perform(const cluster::move::Change& change) {
    node_.peers.change_directory(change.directory);
  }
  void perform(const cluster::move::HoldPublishes& hold);
  void perform(const cluster::move::Copy& copy);
  void perform(const cluster::move::ReadOn& more);
  void perform(const cluster::move::CopyEnds&) { copied_.clear(); }
  void perform(const cluster::move::Close& close);
  void perform(const cluster::move::Reopen& reopen);
  void perform(const cluster::move::Erase& erase);
  void perform(const cluster::move::Write& write);
  void perform(const cluster::move::Load& load);
  // Runs `done` on the cluster's thread once every shard has the view.
  void hold_publishes(bool is_held, std::function<void()> done);
  void submit(std::vector<storage::CommitUnit> units, std::function<void(bool)> told);

  Node node_;
  Rng rng_;
  cluster::LaneMoves moves_;
  Lanes copied_, taking_;
  std::uint64_t number_ = 0;  // Of the copy.
  std::unique_ptr<storage::LaneReader> reader_;
  std::deque<std::function<bool()>> later_;  // Until it says that it is done.
  std::deque<Written> written_;
  std::uint64_t tickets_ = 0, holds_ = 0;
};

}  // namespace naru::test
