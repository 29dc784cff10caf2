// broker/sink/kafka/source_link.hpp
//
// SourceLink is the edge around one SourceCore: a thread that reads a topic of Kafka as a member of
// a consumer group, and has the node publish what it reads.
//
// Edge. Its own thread; facts() and stop() on any.
// Owned by:   Sources (broker/app/pipeline/sources.hpp); the host must outlive it.
// Bounded by: SourceSettings, and what librdkafka has read ahead: 4 MiB or 100,000 records, and a
//             fetch. Its one lock guards the facts.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <thread>

#include <boost/asio/io_context.hpp>

#include "broker/sink/kafka/kafka_consumer.hpp"
#include "broker/sink/link/letter_log.hpp"
#include "broker/sink/source_facts.hpp"
#include "broker/sink/source_record.hpp"

namespace naru::broker {

enum class SourceAnswer : std::uint8_t {
  done,
  refused,  // It can never be done: it becomes a dead letter.
  failed,   // Not now.
};

// One reading of one partition, without a gap. What follows a failure in it fails, too.
struct SourceRun {
  std::int32_t partition = 0;
  bool has_failed = false;  // The host's own.
};
using SourceRunRef = std::shared_ptr<SourceRun>;

struct SourcePublish {
  Bytes topic;
  std::uint8_t qos = 1;
  bool retain = false;
  std::optional<Millis> expires_in;
};

class SourceHost {
 public:
  // Called once, on a thread of the host's.
  using Told = std::function<void(SourceAnswer answer, Bytes why)>;

  virtual ~SourceHost() = default;
  virtual Instant now() const = 0;
  virtual WallMillis wall() const = 0;
  // Returns true while this node is in the minority of a replicated cluster, and stores nothing.
  virtual bool is_cut_off() const = 0;
  virtual void publish(const SourceRunRef& run, const SourceRecord& record,
                       const SourcePublish& publish, Told then) = 0;
  // For the device that is the record's key.
  virtual void command(const std::string& source, const SourceRecord& record, Told then) = 0;
  virtual void bury(const std::string& source, const SourceRecord& record, BytesView why,
                    Told then) = 0;
};

class SourceLink final : private KafkaClientOwner {
 public:
  struct Plan {
    std::string name, from, to, address;  // For people, but for `from`: the topic there.
    KafkaProperties properties;
    std::optional<SourceTopic> topic;  // None: its records are commands.
    std::uint8_t qos = 1;
    bool retain = false;
    Millis expires_after{0};  // 0: never.
    std::uint64_t payload_max = 0;
    SourceSettings settings;
  };

  SourceLink(SourceHost& host, Plan plan, Rng rng);
  ~SourceLink() override { stop(); }

  void start();
  void stop();
  SourceFacts facts() const;

 private:
  void on_events() override;
  void on_trouble(BytesView why) override { core_.on_trouble(why); }
  void on_fatal(int code, BytesView why) override;
  void on_assignment(bool is_given, rd_kafka_topic_partition_list_s& partitions) override;

  void connect();
  void leave_group();
  void beat();
  void turn();
  void perform(const SourceCore::Seek& seek);
  void perform(const SourceCore::Commit& commit);
  void perform(const SourceCore::Hold& hold);
  void perform(const SourceCore::Truncation& truncation);
  void poll_consumer();
  void on_message(const rd_kafka_message_s& message);
  void start_one(const SourcePlace& place, const SourceRecord& record);
  void submit(const SourcePlace& place, const SourceRecord& record);
  void bury(const SourcePlace& place, const SourceRecord& record, BytesView why);
  void end_one(const SourcePlace& place, SourceCore::Outcome outcome, const Bytes& why);
  SourceHost::Told told(const SourcePlace& place, const SourceRecord& record);
  const SourceRunRef& run_of(const SourcePlace& place);
  std::uint64_t find_lag() const;
  void log_changes();
  void keep_facts();

  SourceHost& host_;
  const Plan plan_;
  boost::asio::io_context context_{1};
  boost::asio::steady_timer timer_{context_}, beat_timer_{context_};
  SourceCore core_;
  LetterLog letters_;
  std::map<std::int32_t, std::pair<std::uint64_t, SourceRunRef>> runs_;
  // Of devices with a command under way, those that follow it.
  std::map<Bytes, std::deque<std::pair<SourcePlace, SourceRecord>>> turns_;
  bool is_lost_ = false;   // The client has ended itself.
  std::uint64_t lag_ = 0;  // As of the last beat.
  SourceCore::State told_state_ = SourceCore::State::connecting;
  mutable std::mutex facts_mutex_;
  SourceFacts facts_;
  Instant state_since_{};
  std::unique_ptr<KafkaConsumer> consumer_;
  std::thread thread_;
};

}  // namespace naru::broker
