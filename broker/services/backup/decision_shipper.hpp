// broker/services/backup/decision_shipper.hpp
//
// DecisionShipper writes each change of the broker's own records to the destination of backups,
// while this node leads the record set. It stores no position: whenever it may have missed a
// change, it begins a new run with a snapshot. See broker/backup/decision_objects.hpp.
//
// Used on shard 0, which must end before it is destroyed. Owned by Services. Bounded by 16 MiB of
// waiting changes and one object.
#pragma once

#include <deque>

#include "broker/backup/decision_objects.hpp"
#include "broker/services/backup/destination_thread.hpp"

namespace naru::broker {

class DecisionShipper {
 public:
  DecisionShipper(Control& control, RecordMirror& mirror,
                  std::unique_ptr<BackupDestination> destination)
      : control_(control), mirror_(mirror), thread_(control, mirror, std::move(destination)) {}

  awaitable<void> run();  // Until stop().
  void stop();
  void on_changes(const RecordMirror::Records& changes);  // As RecordMirror::Observer.

  // Returns the age of the oldest change that the destination lacks. It is 0 on the other nodes.
  std::uint64_t waited_seconds() const;
  Bytes warning() const;  // Empty unless that is over a minute.

 private:
  bool is_run_current() const;
  // These three return false if a new run must begin.
  awaitable<bool> begin_run();
  awaitable<bool> ship_snapshot();
  // Repeats the same object until it is stored, and then deletes its noted decisions.
  awaitable<bool> ship(DecisionPart part, WallMillis snapshot_at);
  awaitable<void> ship_changes();
  awaitable<void> pause_after(Error failure);

  Control& control_;
  RecordMirror& mirror_;
  DestinationThread thread_;
  PartName next_;  // Its run is 0 between runs.
  std::uint64_t previous_run_ = 0;
  std::deque<DecisionPart::Change> waiting_;
  std::size_t waiting_bytes_ = 0;
  WallMillis waiting_since_ = 0;  // 0 while the destination has everything.
  Bytes failure_;                 // Cleared when an object is stored.
  bool is_stopped_ = false;
};

}  // namespace naru::broker
