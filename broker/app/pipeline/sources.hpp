// broker/app/pipeline/sources.hpp
//
// Sources are all sources of one node, each on a thread of its own, and their way to its shards:
// what they read is published, or becomes a command, and they hear when it is on disk.
// Under pressure they hear of a publish later, and so read more slowly.
//
// Edge. prepare(), start() and stop() by the node's thread, the rest on any.
// Owned by: Node; shards and pressure must outlive its threads, it must outlive the shards'.
// Bounded by: the configuration.
#pragma once

#include <memory>
#include <vector>

#include "broker/config/config.hpp"
#include "broker/services/commands/submit_command.hpp"
#include "broker/shard/loop/shards.hpp"
#include "broker/sink/kafka/source_link.hpp"

namespace naru::broker {

class Sources final : public SourceHost {
 public:
  // Services::send_command().
  using Submit = std::function<void(CommandSubmission, std::function<void(SubmittedCommand)>)>;

  Sources(const Clock& clock, const Shards& shards, NodePressure& pressure)
      : clock_(clock), shards_(shards), pressure_(pressure) {}

  // Before facts(). node: its id in the store. store_now: the time that expiry goes by.
  void prepare(const Config& config, std::uint64_t node, std::function<StoreMillis()> store_now,
               std::function<bool()> is_cut_off, Submit submit);
  void start();
  void stop();
  std::vector<SourceFacts> facts() const;

  // ---- SourceHost ----
  Instant now() const override { return clock_.now(); }
  WallMillis wall() const override { return clock_.wall(); }
  bool is_cut_off() const override { return is_cut_off_(); }
  void publish(const SourceRunRef& run, const SourceRecord& record, const SourcePublish& publish,
               Told then) override;
  void command(const std::string& source, const SourceRecord& record, Told then) override;
  void bury(const std::string& source, const SourceRecord& record, BytesView why,
            Told then) override;

 private:
  const Clock& clock_;
  const Shards& shards_;
  NodePressure& pressure_;
  std::function<StoreMillis()> store_now_;
  std::function<bool()> is_cut_off_;
  Submit submit_;
  std::vector<std::unique_ptr<SourceLink>> links_;
};

// What is wrong with what the configuration says of sources, and only Kafka's client knows.
std::vector<std::string> faults_of_sources(const Config& config);

}  // namespace naru::broker
