// broker/app/pipeline/sinks.hpp
//
// Sinks are all sinks of one node, each on a thread of its own, and their way to its lanes: each
// delivers what the lanes led here hold of its stream.
//
// Edge. start() and stop() by the node's thread, the rest on any.
// Owned by: Node; store and shards must outlive its threads, it must outlive the shards'.
// Bounded by: the configuration.
#pragma once

#include <memory>
#include <vector>

#include "broker/config/config.hpp"
#include "broker/config/config_file.hpp"
#include "broker/net/shard/shards.hpp"
#include "broker/net/sink/sink_link.hpp"

namespace naru::broker {

class Sinks final : public SinkHost {
 public:
  Sinks(const Clock& clock, const Shards& shards) : clock_(clock), shards_(shards) {}

  // node: its id in the store, which a new store has not.
  Result<void> start(const Config& config, const storage::KvStore& store, std::uint64_t node,
                     bool is_replicated);
  void stop();  // At once, whatever the targets do.
  // When all else is saved: ends the process, if the thread of a sink is stuck in its target.
  void end();
  void wake();  // Something was committed.
  // Lasts until it is changed, over restarts as well. False: there is no such sink.
  bool set_paused(std::string_view name, bool paused);
  std::vector<SinkFacts> facts() const;

  // ---- SinkHost ----
  Instant now() const override { return clock_.now(); }
  const storage::KvStore& store() const override { return *store_; }
  void look_at_lanes(const SinkIdentity& sink,
                     std::function<void(std::vector<SinkLane>)> then) override;
  void commit_offsets(const SinkIdentity& sink, std::vector<SinkPlace> offsets,
                      std::function<void(bool ok)> then) override;
  void commit_claims(const SinkIdentity& sink, std::vector<SinkClaim> claims,
                     std::function<void(bool ok)> then) override;
  void bury(const SinkIdentity& sink, const storage::StreamRow& row, const SinkCore::Bury& why,
            std::function<void(bool ok)> then) override;

 private:
  const Clock& clock_;
  const Shards& shards_;
  const storage::KvStore* store_ = nullptr;
  std::vector<std::unique_ptr<SinkLink>> links_;
  std::atomic<bool> started_{false};  // links_ does not change any more.
  bool hangs_ = false;
  std::mutex paused_mutex_;
  std::vector<Bytes> paused_;  // Also of sinks that are not in the configuration now.
};

// What is wrong with what the configuration says of sinks, and only their makers know.
std::vector<std::string> faults_of_sinks(const Config& config);
// What may be mended while it runs: a disk that is not there yet.
std::vector<Problem> notices_of_sinks(const Config& config);

}  // namespace naru::broker
