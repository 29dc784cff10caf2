// broker/sink/kafka/kafka_send_queue.hpp
//
// KafkaSendQueue passes records to a producer, and keeps those back whose partition has a probe in
// flight (partition_probes.hpp). Records of one key keep their order. The caller passes on every
// delivery report, and calls release() after them.
//
// Edge. Lives on the sink's thread. Owned by KafkaTarget. Bounded by the records in flight.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <vector>

#include "broker/sink/kafka/kafka_client.hpp"
#include "broker/sink/kafka/partition_probes.hpp"
#include "broker/sink/sink_record.hpp"

namespace naru::broker {

class KafkaSendQueue {
 public:
  // Called from send() or release() if librdkafka rejects a record at once. No report follows.
  using OnRejected = std::function<void(std::size_t slot, int code)>;

  KafkaSendQueue(KafkaClient& client, OnRejected on_rejected)
      : client_(client), on_rejected_(std::move(on_rejected)) {}

  // `slot` identifies the record until its report. Slots are small numbers and may be reused.
  void send(const SinkRecord& record, std::size_t slot);
  void on_report(std::size_t slot, bool is_acknowledged);
  // Sends the waiting records that the reports so far have unblocked.
  void release();

 private:
  struct Waiting {
    SinkRecord record;
    std::size_t slot = 0;
  };
  struct Topic {
    std::int32_t partition_count = 0;  // 0 until librdkafka has assigned a record.
    std::size_t in_flight = 0;
    PartitionProbes probes;
    std::deque<Waiting> waiting;
    // Set when a waiting record may have become sendable; cleared by release(). New records wait
    // meanwhile, or they would overtake it.
    bool needs_release = false;
  };
  using Topics = std::map<Bytes, Topic>;
  struct InFlight {
    Topics::iterator topic;
    std::int32_t partition = 0;
  };

  static std::int32_t partition_of(const Topic& topic, const SinkRecord& record);
  // Returns false if the record has to wait.
  bool try_send(Topics::iterator topic, const SinkRecord& record, std::size_t slot);
  void update_partition_count(Topics::iterator topic);
  void request_release(Topics::iterator topic);
  void forget_if_missing(Topics::iterator topic);

  KafkaClient& client_;
  const OnRejected on_rejected_;
  const SystemClock clock_{};
  Topics topics_;
  std::vector<InFlight> in_flight_;           // Indexed by slot.
  std::vector<Topics::iterator> to_release_;  // The topics that have needs_release set.
};

}  // namespace naru::broker
