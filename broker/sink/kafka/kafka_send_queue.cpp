#include "broker/sink/kafka/kafka_send_queue.hpp"

#include <utility>

#include <librdkafka/rdkafka.h>

#include "broker/sink/kafka/kafka_producing.hpp"

namespace naru::broker {

void KafkaSendQueue::send(const SinkRecord& record, std::size_t slot) {
  const auto topic = topics_.try_emplace(record.topic).first;
  if (!try_send(topic, record, slot)) topic->second.waiting.push_back({record, slot});
  forget_if_missing(topic);
}

void KafkaSendQueue::on_report(std::size_t slot, bool is_acknowledged) {
  const auto [topic, partition] = in_flight_[slot];
  --topic->second.in_flight;
  if (topic->second.probes.on_report(partition, is_acknowledged, clock_.now())) {
    request_release(topic);
  }
  if (partition == PartitionProbes::unknown_partition) update_partition_count(topic);
  forget_if_missing(topic);
}

void KafkaSendQueue::release() {
  while (!to_release_.empty()) {
    const auto topic = to_release_.back();
    to_release_.pop_back();
    topic->second.needs_release = false;
    for (Waiting& each : std::exchange(topic->second.waiting, {})) {
      if (!try_send(topic, each.record, each.slot))
        topic->second.waiting.push_back(std::move(each));
    }
    forget_if_missing(topic);
  }
}

std::int32_t KafkaSendQueue::partition_of(const Topic& topic, const SinkRecord& record) {
  if (topic.partition_count == 0) return PartitionProbes::unknown_partition;
  return KafkaPartitioner::partition_of(record.key, topic.partition_count);
}

bool KafkaSendQueue::try_send(Topics::iterator topic, const SinkRecord& record, std::size_t slot) {
  Topic& state = topic->second;
  if (state.needs_release || !state.probes.may_send(partition_of(state, record), clock_.now())) {
    return false;
  }
  const int code = produce(client_.get(), record, slot);
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
    on_rejected_(slot, code);
    return true;
  }
  // If the topic has grown, this record may be the first of a new partition.
  update_partition_count(topic);
  const std::int32_t partition = partition_of(state, record);
  state.probes.on_sent(partition);
  ++state.in_flight;
  if (slot >= in_flight_.size()) in_flight_.resize(slot + 1);
  in_flight_[slot] = {topic, partition};
  return true;
}

void KafkaSendQueue::update_partition_count(Topics::iterator topic) {
  const std::int32_t count = client_.partitioner().partition_count(topic->first);
  if (std::exchange(topic->second.partition_count, count) != count) request_release(topic);
}

void KafkaSendQueue::request_release(Topics::iterator topic) {
  Topic& state = topic->second;
  if (state.waiting.empty() || std::exchange(state.needs_release, true)) return;
  to_release_.push_back(topic);
}

// Topic names come from payloads, so the names of missing topics must not accumulate.
void KafkaSendQueue::forget_if_missing(Topics::iterator topic) {
  const Topic& state = topic->second;
  if (state.partition_count == 0 && state.in_flight == 0 && state.waiting.empty()) {
    topics_.erase(topic);
  }
}

}  // namespace naru::broker
