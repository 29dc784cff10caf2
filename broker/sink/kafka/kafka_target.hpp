// broker/sink/kafka/kafka_target.hpp
//
// KafkaTarget sends records to the topics of a Kafka cluster with librdkafka's idempotent producer.
//
// Edge. Lives on the sink's thread. Owned by SinkDriver. Bounded by what its owner sends before it
// is told of it.
//
// librdkafka decides nothing: it never gives a record up (message.timeout.ms=0), nor goes on behind
// one that was refused (enable.gapless.guarantee), so that the order of a key cannot turn round.
// Whoever wants to give up destroys the target.
#pragma once

#include "broker/sink/kafka/kafka_producing.hpp"
#include "broker/sink/kafka/kafka_send_queue.hpp"

namespace naru::broker {

class KafkaTarget final : public SinkTarget, private KafkaClientOwner {
 public:
  KafkaTarget(boost::asio::io_context& context, SinkTargetOwner& owner,
              const KafkaProperties& properties, const SinkBatches& batches);

  void send(SinkPlace place, const SinkRecord& record) override;

 private:
  struct Told {
    SinkPlace place;
    std::optional<Refusal> refusal;  // None: delivered.
    Bytes why;
  };

  void on_events() override;
  void on_trouble(BytesView why) override { trouble_ = why; }
  void on_alone() override { watch_.doubt(); }
  void on_fatal(int code, BytesView why) override;
  void on_report(const rd_kafka_message_s& message) override;
  void on_rejected(std::size_t slot, int code);
  void note(SinkPlace place, int code);
  void poll_and_release();

  SinkTargetOwner& owner_;
  // Of what is under way; librdkafka remembers a slot with each record.
  std::vector<SinkPlace> places_;
  std::vector<std::size_t> free_places_;
  std::vector<Told> told_;
  KafkaWatch watch_{false};
  // A refusal ends the client. Where a batch was refused its owner makes another one anyhow.
  bool has_ended_ = false, has_told_of_batch_ = false;
  Bytes refused_;  // Why the last one was.
  Bytes failure_;
  Bytes trouble_;
  KafkaClient client_;  // Goes before what its callbacks use.
  KafkaSendQueue queue_{client_, [this](std::size_t slot, int code) { on_rejected(slot, code); }};
};

}  // namespace naru::broker
