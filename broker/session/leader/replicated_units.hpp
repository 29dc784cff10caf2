// broker/session/leader/replicated_units.hpp
//
// ReplicatedUnits holds a shard's units from when their records are proposed to the lanes' Raft
// groups until they are committed. The units of one lane finish in the order of submission.
// A lane that cannot commit delays only the units that have a record in it, and what follows those.
//
// A proposal never fails. If the shard stops leading a lane, its records there are abandoned: the
// next leader may or may not have them.
//
// No IO. Used on one shard. Owned by LaneUnits, which bounds it.
#pragma once

#include <array>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include "broker/session/context/shard_output.hpp"
#include "broker/session/leader/pending_unit.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/fifo.hpp"
#include "storage/base/spares.hpp"

namespace naru::broker {

class ReplicatedUnits {
 public:
  // Adds the unit's records to the next proposals. Returns their encoded size. Queued payloads
  // of at least `detached_min` bytes are not copied, and count once for consecutive units.
  std::size_t propose(const PendingUnit& unit, std::size_t detached_min);
  bool has_proposals() const { return !proposals_.empty(); }
  std::vector<LaneProposal> take_proposals() { return std::exchange(proposals_, {}); }
  // A unit without records finishes after all earlier ones.
  void add(PendingUnit unit);
  // REQUIRES: the shard still leads the lane in that term.
  void on_committed(const LaneCommit& commit);
  void abandon(LaneId lane);
  // Returns a unit whose records are all committed or abandoned. The abandoned ones are left out.
  std::optional<PendingUnit> take_finished();

  void shrink_spares() { spare_nodes_.shrink(); }

  std::list<PendingUnit>& units() { return units_; }
  bool empty() const { return units_.empty(); }

 private:
  using Unit = std::list<PendingUnit>::iterator;
  struct Lane {
    Fifo<Unit> units;                     // One for each record.
    std::uint64_t committed = 0;          // The index of the newest committed record.
    Fifo<std::uint64_t> journal_numbers;  // Of committed records whose units have not finished.
    std::size_t proposal = 0;             // Where its proposal of this turn is, if it has one.
  };

  bool is_finished(Unit unit);
  PendingUnit take(Unit unit);

  std::vector<LaneProposal> proposals_;
  std::weak_ptr<const storage::Message> last_detached_;
  std::list<PendingUnit> units_;
  SparePool<std::list<PendingUnit>> spare_nodes_;  // Each has the node of one finished unit.
  std::vector<LaneId> changed_;                    // Their oldest unit may have finished.
  std::array<Lane, cluster::lane_count> lanes_;
};

}  // namespace naru::broker
