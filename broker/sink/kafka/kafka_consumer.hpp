// broker/sink/kafka/kafka_consumer.hpp
//
// KafkaConsumer is a member of a consumer group that subscribes to one topic. It decides nothing:
// its owner polls it at least once per max.poll.interval.ms, and answers each on_assignment() with
// assign() or unassign().
//
// Edge. Lives on the source's thread. Owned by SourceLink. Bounded by the prefetch queue
// (kafka_fetch_waker.hpp) and one fetch per Kafka broker.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/sink/kafka/kafka_client.hpp"
#include "broker/sink/kafka/kafka_fetch_waker.hpp"
#include "broker/sink/kafka/kafka_fetch_watch.hpp"
#include "broker/sink/source_core.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

class KafkaConsumer {
 public:
  using Message = std::unique_ptr<rd_kafka_message_s, void (*)(rd_kafka_message_s*)>;

  // If client().get() is null afterwards, no other function may be called.
  KafkaConsumer(boost::asio::io_context& context, KafkaClientOwner& owner,
                const KafkaProperties& properties, std::string topic);

  KafkaClient& client() { return client_; }
  KafkaFetchWatch& watch() { return watch_; }
  // Returns the next record, end of partition or error, or null. It runs the owner's callbacks.
  Message poll();

  // Waits for the group's committed positions.
  Result<SourcePositions> read_committed(rd_kafka_topic_partition_list_s& partitions);
  // Starts reading the partitions; at the oldest record where the offset is negative.
  void assign(std::vector<SourcePlace> starts);
  void unassign();
  // Waits for Kafka if `to` has a timestamp.
  void seek(std::int32_t partition, const SourceStart& to);
  void set_paused(const std::vector<std::int32_t>& partitions, bool paused);
  // Both do nothing if the group has taken the partitions away. The second waits up to a second.
  void commit(const SourcePositions& positions);
  void commit_and_wait(const SourcePositions& positions);

  // These return a negative offset if it is not known.
  // The oldest offset that Kafka has. Waits for Kafka if the last fetch did not report it.
  std::int64_t log_start(std::int32_t partition) const;
  // The offset after the newest record, as of the last fetch.
  std::int64_t high_watermark(std::int32_t partition) const;
  // The offset after the last record or transaction marker that poll() has passed.
  std::int64_t position(std::int32_t partition) const;

 private:
  bool may_commit(const SourcePositions& positions) const;
  // Returns the first offset with at least this timestamp, else the end. Returns 0 after an error.
  std::int64_t find_offset(std::int32_t partition, std::int64_t timestamp) const;

  const std::string topic_;
  KafkaFetchWaker waker_;
  KafkaFetchWatch watch_;
  KafkaClient client_;
};

}  // namespace naru::broker
