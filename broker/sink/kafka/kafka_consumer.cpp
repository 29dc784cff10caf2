#include "broker/sink/kafka/kafka_consumer.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include <librdkafka/rdkafka.h>

#include "broker/sink/kafka/kafka_topic_ids.hpp"

namespace naru::broker {

namespace {

constexpr int request_wait_ms = 1'000;
constexpr int offsets_wait_ms = 5'000;

using Partitions = std::unique_ptr<rd_kafka_topic_partition_list_t,
                                   decltype(&rd_kafka_topic_partition_list_destroy)>;

Partitions list_of(const std::string& topic, const std::vector<SourcePlace>& places) {
  Partitions list{rd_kafka_topic_partition_list_new(static_cast<int>(places.size())),
                  rd_kafka_topic_partition_list_destroy};
  for (const SourcePlace& each : places) {
    rd_kafka_topic_partition_list_add(list.get(), topic.c_str(), each.partition)->offset =
        each.offset;
  }
  return list;
}

Partitions commit_list_of(const std::string& topic, const SourcePositions& positions) {
  Partitions list = list_of(topic, {});
  for (const auto& [partition, position] : positions) {
    auto& entry = *rd_kafka_topic_partition_list_add(list.get(), topic.c_str(), partition);
    const Bytes metadata = offset_metadata_of(position);
    entry.offset = position.offset;
    entry.metadata = rd_kafka_mem_malloc(nullptr, metadata.size());  // The list frees it.
    entry.metadata_size = metadata.copy(static_cast<char*>(entry.metadata), metadata.size());
  }
  return list;
}

}  // namespace

KafkaConsumer::KafkaConsumer(boost::asio::io_context& context, KafkaClientOwner& owner,
                             const KafkaProperties& properties, std::string topic)
    : topic_(std::move(topic)),
      waker_(properties),
      client_(context, owner, KafkaClient::Role::consumer,
              KafkaFetchWaker::with_prefetch_limits(properties), &watch_) {
  if (client_.get() == nullptr) return;
  // Creates the topic's handle, which kafka_topic_ids.hpp needs even if no partition is assigned.
  if (pins_topic_ids()) high_watermark(0);
  const SourcePlace any_partition{RD_KAFKA_PARTITION_UA, 0, 0};
  rd_kafka_subscribe(client_.get(), list_of(topic_, {any_partition}).get());
}

KafkaConsumer::Message KafkaConsumer::poll() {
  Message message{rd_kafka_consumer_poll(client_.get(), 0), rd_kafka_message_destroy};
  if (message && message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
    waker_.on_consumed(client_.get(), message->len);
  }
  return message;
}

Result<SourcePositions> KafkaConsumer::read_committed(rd_kafka_topic_partition_list_s& partitions) {
  rd_kafka_resp_err_t code = RD_KAFKA_RESP_ERR_NO_ERROR;
  if (partitions.cnt > 0) {
    code = rd_kafka_committed(client_.get(), &partitions, offsets_wait_ms);
  }
  SourcePositions committed;
  for (const auto& each : std::span{partitions.elems, static_cast<std::size_t>(partitions.cnt)}) {
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) code = each.err;
    const BytesView metadata{static_cast<const char*>(each.metadata), each.metadata_size};
    committed[each.partition] = parse_source_position(each.offset, metadata);
  }
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
    return Error{Errc::io, std::string{"cannot read the consumer group's offsets: "} +
                               rd_kafka_err2str(code)};
  }
  return committed;
}

void KafkaConsumer::assign(std::vector<SourcePlace> starts) {
  for (SourcePlace& each : starts) {
    if (each.offset < 0) each.offset = RD_KAFKA_OFFSET_BEGINNING;
  }
  rd_kafka_assign(client_.get(), list_of(topic_, starts).get());
}

void KafkaConsumer::unassign() { rd_kafka_assign(client_.get(), nullptr); }

std::int64_t KafkaConsumer::find_offset(std::int32_t partition, std::int64_t timestamp) const {
  const auto query = [&](std::int64_t time) -> std::int64_t {
    const Partitions list = list_of(topic_, {{partition, time, 0}});
    const auto code = rd_kafka_offsets_for_times(client_.get(), list.get(), offsets_wait_ms);
    const bool is_answered = code == RD_KAFKA_RESP_ERR_NO_ERROR && list->elems[0].err == code;
    return is_answered ? list->elems[0].offset : 0;
  };
  const std::int64_t end = query(RD_KAFKA_OFFSET_END);  // First, as records may be appended.
  if (end <= 0) return 0;
  const std::int64_t first = query(timestamp);
  return first < 0 ? end : first;
}

void KafkaConsumer::seek(std::int32_t partition, const SourceStart& to) {
  std::int64_t offset = to.offset;
  if (to.timestamp) {
    const std::int64_t by_time = find_offset(partition, *to.timestamp) - SourceStart::scan_margin;
    offset = std::clamp<std::int64_t>(by_time, 0, offset);
  }
  const Partitions list = list_of(topic_, {{partition, offset, 0}});
  rd_kafka_error_destroy(rd_kafka_seek_partitions(client_.get(), list.get(), request_wait_ms));
}

void KafkaConsumer::set_paused(const std::vector<std::int32_t>& partitions, bool paused) {
  const Partitions list = list_of(topic_, {});
  for (const std::int32_t each : partitions) {
    rd_kafka_topic_partition_list_add(list.get(), topic_.c_str(), each);
  }
  if (paused) {
    rd_kafka_pause_partitions(client_.get(), list.get());
  } else {
    rd_kafka_resume_partitions(client_.get(), list.get());
  }
}

// A consumer that has lost its assignment has no member id. Kafka answers its commit with
// FENCED_INSTANCE_ID, which is fatal to librdkafka.
bool KafkaConsumer::may_commit(const SourcePositions& positions) const {
  return !positions.empty() && rd_kafka_assignment_lost(client_.get()) == 0;
}

void KafkaConsumer::commit(const SourcePositions& positions) {
  if (may_commit(positions))
    rd_kafka_commit(client_.get(), commit_list_of(topic_, positions).get(), 1);
}

void KafkaConsumer::commit_and_wait(const SourcePositions& positions) {
  if (!may_commit(positions)) return;
  rd_kafka_queue_t* const answers = rd_kafka_queue_new(client_.get());
  rd_kafka_commit_queue(client_.get(), commit_list_of(topic_, positions).get(), answers, nullptr,
                        nullptr);
  rd_kafka_event_t* const answer = rd_kafka_queue_poll(answers, request_wait_ms);
  if (answer != nullptr) rd_kafka_event_destroy(answer);
  rd_kafka_queue_destroy(answers);
}

std::int64_t KafkaConsumer::log_start(std::int32_t partition) const {
  std::int64_t low = -1;
  std::int64_t high = -1;
  rd_kafka_get_watermark_offsets(client_.get(), topic_.c_str(), partition, &low, &high);
  if (low >= 0) return low;
  rd_kafka_query_watermark_offsets(client_.get(), topic_.c_str(), partition, &low, &high,
                                   request_wait_ms);
  return low;
}

std::int64_t KafkaConsumer::high_watermark(std::int32_t partition) const {
  std::int64_t low = -1;
  std::int64_t high = -1;
  rd_kafka_get_watermark_offsets(client_.get(), topic_.c_str(), partition, &low, &high);
  return high;
}

std::int64_t KafkaConsumer::position(std::int32_t partition) const {
  const Partitions list = list_of(topic_, {{partition, -1, 0}});
  rd_kafka_position(client_.get(), list.get());
  return list->elems[0].offset;
}

}  // namespace naru::broker
