// broker/replication/host/replication_host.hpp
//
// What the replication cores need of their node. See broker/peers/replication_driver.hpp.
//
// Every call, and every callback, runs on the one thread that runs Replication.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "broker/session/leader/lane_handover.hpp"
#include "cluster/lanes/directory.hpp"
#include "cluster/raft/settings.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/tables/horizon.hpp"

namespace naru::broker {

namespace raft = cluster::raft;
using cluster::GroupId;

struct ReplicationSettings {
  raft::Settings raft;  // raft.self is this node's member number.
  Bytes name, zone;
  bool is_witness = false;
  // Of all Raft logs together. A replica that lags by more than this needs a snapshot.
  std::size_t log_bytes = std::size_t{256} << 20;
  // Of the entries that a follower accepts while one write is in progress.
  std::size_t unsaved_bytes = std::size_t{16} << 20;
  // A write with more entries than this is encoded on other threads.
  std::size_t parallel_bytes = std::size_t{64} << 10;
  std::size_t snapshot_chunk_bytes = std::size_t{256} << 10;
  std::size_t shared_payload_min = DeliverySettings{}.shared_payload_min;
  // A member that is unreachable for this long loses its replicas to the others.
  Duration replace_after = Seconds{600};
  // A member gets its lanes back once it has been reachable for this long.
  Duration settle_time = Seconds{5};
  storage::PageStore* page_store = nullptr;  // For long queues, ended commands and dates.
  FaultSwitch<PlantedFault> planted;

  MemberNumber self() const { return raft.self; }
};

class ReplicationHost {
 public:
  virtual ~ReplicationHost() = default;

  virtual Instant now() const = 0;
  virtual StoreMillis store_now() const = 0;
  virtual WallMillis wall() const = 0;

  // Sends on a link that backpressure never pauses. Frames arrive in order until the link is lost.
  virtual void send_frame(MemberNumber to, Bytes frame) = 0;
  // Sends a small frame on a link that carries no data, so it can overtake other frames.
  virtual void send_urgent_frame(MemberNumber to, Bytes frame) = 0;
  // Returns false while so much is in flight that more would delay heartbeats.
  virtual bool has_room(MemberNumber to) = 0;
  // Sends in order with this node's route updates and hops.
  virtual void send_mail(MemberNumber to, Bytes mail) = 0;

  // The outcomes go to Replication::on_outcomes(). `resumes` is set after a failure.
  virtual void submit(std::vector<storage::CommitUnit> units, bool resumes) = 0;
  // Runs `work` on a thread that may read the disk, and then `then` on this one.
  virtual void run_in_background(std::function<void()> work, std::function<void()> then) = 0;

  // Runs work(0) to work(count - 1), on any threads and at the same time, and then `then` on this
  // one. It can do all that before it returns.
  virtual void run_in_parallel(std::size_t count, std::function<void(std::size_t)> work,
                               std::function<void()> then) = 0;

  // These reach the shards in the order of the calls.
  virtual void prepare_lane(std::shared_ptr<LoadedLane> lane) = 0;
  virtual void discard_lane(LaneId lane) = 0;
  virtual void report_commits(std::vector<LaneCommit> commits) = 0;
  // `leaders` is by lane. `is_paused` stops QoS 1 and 2 publishes. `done` is called when every
  // shard has the new view.
  virtual void use_leaders(const std::vector<MemberNumber>& leaders, bool is_paused,
                           std::function<void()> done) = 0;

  // The cluster log has committed it. The host must not call back before it has returned.
  virtual void use_directory(const cluster::Directory& directory) = 0;
  // Stored or received data cannot be read. The node must stop rather than diverge.
  virtual void fail(const Error& error) = 0;
};

}  // namespace naru::broker
