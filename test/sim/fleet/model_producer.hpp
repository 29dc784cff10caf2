// test/sim/fleet/model_producer.hpp
//
// ModelProducer is a sink's connection to ModelKafka, with one request in flight. It reports to its
// owner as KafkaTarget does, or with a transactional id as KafkaTransactions does.
//
// Owned by a SinkDriver, and stepped by the SimSink around that.
#pragma once

#include <deque>

#include "broker/sink/sink_target.hpp"
#include "test/sim/fleet/model_kafka.hpp"

namespace naru::test {

class ModelProducer final : public broker::SinkTarget {
 public:
  struct Options {
    std::uint64_t sender = 0, transactional_id = 0;  // See KafkaExchange.
    bool names_bad_records = false;                  // Otherwise, a whole batch is rejected.
    std::function<void()> on_destroyed;
  };

  ModelProducer(World& world, ModelKafka& kafka, broker::SinkTargetOwner& owner, Options options);
  ~ModelProducer() override { options_.on_destroyed(); }

  void send(broker::SinkPlace place, const broker::SinkRecord& record) override {
    waiting_.push_back({{place, record}});
  }
  void on_lanes(const std::vector<broker::SinkLane>& lanes) override;

  void step();  // The owner may destroy the producer in it.
  bool is_busy() const;

 private:
  struct Waiting {
    KafkaRecord sent;
    bool is_rejected = false;
    bool is_tried = false;
  };

  void request(std::vector<KafkaRecord> records, bool is_trial = false);
  void send_trial();
  void on_trial(const KafkaExchange& exchange);
  void on_response(const KafkaExchange& exchange);
  void on_rejection(const KafkaExchange& exchange);
  // Both return true if they have told the owner something.
  bool watch_connection();
  bool send_waiting();

  World& world_;
  ModelKafka& kafka_;
  broker::SinkTargetOwner& owner_;
  const Options options_;
  std::shared_ptr<KafkaExchange> exchange_;  // Null while no request is in flight.
  std::deque<Waiting> waiting_;
  // By lane, a rejected offset. A stored position must not pass it before its dead letter exists.
  std::map<broker::LaneId, std::uint64_t> rejected_;
  std::uint64_t epoch_ = 0;
  bool is_away_ = false;    // Set while the owner has been told so.
  bool has_ended_ = false;  // Set once the owner has to replace the producer.
};

}  // namespace naru::test
