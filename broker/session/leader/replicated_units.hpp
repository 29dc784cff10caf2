// broker/session/leader/replicated_units.hpp
//
// ReplicatedUnits holds a shard's units from when their records are proposed to the lanes' Raft
// groups until they are committed. Lanes commit independently, but units finish in the order of
// submission, as on a single disk.
//
// A proposal never fails. If the shard stops leading a lane, its records there are abandoned: the
// next leader may or may not have them.
//
// No IO. Used on one shard. Owned by LaneUnits, which bounds it.
#pragma once

#include <array>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "broker/session/context/shard_output.hpp"
#include "broker/session/leader/pending_unit.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/fifo.hpp"

namespace naru::broker {

class ReplicatedUnits {
 public:
  // Adds the unit's records to this turn's proposals. Returns their encoded size. Queued payloads
  // of at least `detached_min` bytes are not copied, and count once for consecutive units.
  std::size_t propose(const PendingUnit& unit, std::size_t detached_min);
  std::vector<LaneProposal> take_proposals() { return std::exchange(proposals_, {}); }
  void add(PendingUnit unit) { units_.push_back(std::move(unit)); }
  // REQUIRES: the shard still leads the lane in that term.
  void on_committed(const LaneCommit& commit);
  void abandon(LaneId lane);
  // Returns the oldest unit if each of its records is committed or abandoned. The abandoned ones
  // are left out.
  std::optional<PendingUnit> take_finished();

  std::deque<PendingUnit>& units() { return units_; }
  bool empty() const { return units_.empty(); }

 private:
  struct Lane {
    std::uint64_t committed = 0;          // The index of the newest committed record.
    Fifo<std::uint64_t> journal_numbers;  // Of committed records whose units have not finished.
    std::size_t proposal = 0;             // Where its proposal of this turn is, if it has one.
  };

  std::vector<LaneProposal> proposals_;
  std::weak_ptr<const storage::Message> last_detached_;
  std::deque<PendingUnit> units_;
  std::array<Lane, cluster::lane_count> lanes_;
};

}  // namespace naru::broker
