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
  // Returns the next record, end of partition or error, or null. It runs the owner's callbacks.
  Message poll();

  // Starts reading the partitions, and returns the committed offset of each, negative if there is
  // none. Waits for those offsets. After an error, no partition is assigned.
  Result<std::vector<SourcePlace>> assign(rd_kafka_topic_partition_list_s& partitions);
  void unassign();
  void seek(const SourcePlace& to);
  void set_paused(const std::vector<std::int32_t>& partitions, bool paused);
  // Both do nothing if the group has taken the partitions away. The second waits up to a second.
  void commit(const std::vector<SourcePlace>& offsets);
  void commit_and_wait(const std::vector<SourcePlace>& offsets);

  // These return a negative offset if it is not known.
  // The oldest offset that Kafka has. Waits for Kafka if the last fetch did not report it.
  std::int64_t log_start(std::int32_t partition) const;
  // The offset after the newest record, as of the last fetch.
  std::int64_t high_watermark(std::int32_t partition) const;
  // The offset after the last record or transaction marker that poll() has passed.
  std::int64_t position(std::int32_t partition) const;

 private:
  bool may_commit(const std::vector<SourcePlace>& offsets) const;

  const std::string topic_;
  KafkaFetchWaker waker_;
  KafkaClient client_;
};

}  // namespace naru::broker
