// broker/app/pipeline/sinks.hpp
//
// Sinks are all sinks of one node, each on a thread of its own, and their way to its lanes: each
// delivers what the lanes led here hold of its stream.
//
// Edge. start() and stop() by the node's thread, the rest on any; apply() blocks.
// Owned by: Node; store and shards must outlive its threads, it must outlive the shards'.
// Bounded by: the configuration.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "broker/app/pipeline/sink_checks.hpp"
#include "broker/app/pipeline/sink_plans.hpp"
#include "broker/config/config.hpp"
#include "broker/shard/loop/shards.hpp"
#include "broker/sink/link/sink_link.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

class Sinks final : public SinkHost {
 public:
  Sinks(const Clock& clock, const Shards& shards) : clock_(clock), shards_(shards) {}

  Result<void> start(const Config& config, const storage::KvStore& store, SinkNode node);
  // Stops the sinks that are gone or have changed, and starts the new ones. Returns a sentence for
  // each sink that did not stop, and so was not replaced.
  std::vector<std::string> apply(const std::vector<SinkConfig>& sinks);
  void stop();  // At once, whatever the targets do.
  // For a node that may never start again. REQUIRES: stop() has returned.
  void finish_files();
  // When all else is saved: ends the process, if the thread of a sink is stuck in its target.
  void end();
  void wake();  // Something was committed.
  // Lasts until it is changed, over restarts as well. False: there is no such sink.
  bool set_paused(std::string_view name, bool paused);
  void test(std::string_view name, SinkTester::Done done);
  std::vector<SinkFacts> facts() const;

  // ---- SinkHost ----
  Instant now() const override { return clock_.now(); }
  const storage::KvStore& store() const override { return *store_; }
  RuleSnapshot rules() const override { return node_.rules(); }
  std::uint64_t erasure_serial() const override { return node_.erasure_serial(); }
  void look_at_lanes(const SinkIdentity& sink,
                     std::function<void(std::vector<SinkLane>)> then) override;
  void commit_offsets(const SinkIdentity& sink, std::vector<SinkPlace> offsets,
                      std::function<void(bool ok)> then) override;
  void commit_claims(const SinkIdentity& sink, std::vector<SinkClaim> claims,
                     std::function<void(bool ok)> then) override;
  void bury(const SinkIdentity& sink, const storage::StreamRow& row, std::uint64_t read_at,
            const SinkCore::Bury& why, std::function<void(Burial)> then) override;

  // Applies the pauses among the cluster's records that have changed since the last call.
  void use_pauses(const storage::Definitions& records);
  // Lets the node deliver, once it has applied the pauses and sinks, and no erasure is pending.
  void end_wait();
  bool is_waiting() const { return awaits_pauses_; }

 private:
  // REQUIRES: paused_mutex_ is held.
  void store_pause(std::string_view name, bool paused);
  struct Running {
    SinkConfig config;
    std::shared_ptr<SinkLink> link;
  };
  void start_one(const SinkConfig& one);
  std::vector<Running> running() const;
  std::shared_ptr<SinkLink> find(std::string_view name) const;
  bool is_refused(std::string_view name) const;
  // Returns `then`, which now also keeps the sink alive until it is called.
  template <class Value>
  std::function<void(Value)> keeping(const SinkIdentity& sink,
                                     std::function<void(Value)> then) const;

  const Clock& clock_;
  const Shards& shards_;
  const storage::KvStore* store_ = nullptr;
  SinkNode node_;
  std::mutex change_mutex_;  // Held while sinks start or stop. Guards the next two.
  bool is_stopped_ = false;
  std::vector<Bytes> hung_;  // Sinks whose threads were abandoned. They stay in running_.
  mutable std::mutex running_mutex_;
  std::vector<Running> running_;
  // By sink, the records that its stopped links have lost. Guarded like running_.
  std::map<Bytes, std::uint64_t> earlier_losses_;
  std::mutex paused_mutex_;
  storage::Definitions cluster_pauses_;  // By sink. Guarded like paused_.
  // Set from the start until end_wait(). The node may have missed a pause, or have been restored.
  std::atomic<bool> awaits_pauses_{false};
  std::vector<Bytes> paused_;  // Also of sinks that are not in the configuration now.
  SinkTester tester_;
};

}  // namespace naru::broker
