// broker/sink/kafka/kafka_transactions.hpp
//
// KafkaTransactions sends records to Kafka so that each is there exactly once for whoever reads
// what is committed: one transaction has records and, as the offset of a consumer group, how far
// they reach in each lane. A new one reads that back.
//
// Edge. Lives on the sink's thread, which it holds for a tenth of a second at most while Kafka does
// not answer. Owned by SinkDriver.
// Bounded by what its owner sends before it is told of it: that is in memory twice.
//
//   joining -> reading -> idle -> sending -> marking -> committing -> idle
//                                 sending --one was refused--> aborting -> idle
//                                 sending --one was not confirmed--> aborting
//                                 marking --a gap broke it off--> aborting
//                                 sending --a batch was refused--> over: its owner makes another
//
// What Kafka has may not be told to be behind a record that is to become a dead letter: such a one
// waits until all in front of it is there, and what is behind it until its lane has passed it. So
// that the owner can tell a bad record from a broken target, the next record is meanwhile tried in
// a transaction that is aborted.
#pragma once

#include <deque>

#include "broker/sink/kafka/kafka_producing.hpp"
#include "broker/sink/sink_marks.hpp"

struct rd_kafka_error_s;
struct rd_kafka_queue_s;

namespace naru::broker {

class KafkaTransactions final : public SinkTarget, private KafkaClientOwner {
 public:
  // id: of the transactions and of the group, which nobody else uses.
  KafkaTransactions(boost::asio::io_context& context, SinkTargetOwner& owner,
                    const KafkaProperties& properties, const SinkBatches& batches, std::string id);
  ~KafkaTransactions() override;

  void send(SinkPlace place, const SinkRecord& record) override;
  void on_lanes(const std::vector<SinkLane>& lanes) override;

 private:
  enum class Stage : std::uint8_t {
    joining,
    reading,
    idle,
    sending,
    marking,
    committing,
    aborting,
    over
  };
  struct Part {
    SinkPlace place;
    SinkRecord record;
    std::optional<Refusal> refusal;
    Bytes why;
    // Set by a report that is_only_inferred(); cleared when the record is produced again.
    bool is_unconfirmed = false;
    bool is_tried = false;  // Set once Kafka has accepted it in a trial.
  };

  void on_events() override;
  void on_trouble(BytesView why) override { trouble_ = why; }
  void on_alone() override { watch_.doubt(); }
  void on_fatal(int code, BytesView why) override;
  void on_report(const rd_kafka_message_s& message) override;

  bool step();  // False: it has to wait.
  bool is_done(rd_kafka_error_s* error);
  bool read_marks();
  bool begin();
  void choose();  // What goes into the next one.
  void choose_trial();
  void produce_all();
  bool end_sending();
  bool mark();
  void finish();
  void take_back();
  static void refuse(std::deque<Part>& parts, std::size_t at, Refusal refusal, BytesView why);
  bool is_behind_refused(const SinkPlace& place) const;
  void look();

  SinkTargetOwner& owner_;
  const bool single_;
  const std::string id_;
  Stage stage_ = Stage::joining;
  std::deque<Part> waiting_, sent_;  // The second: in the transaction.
  std::size_t first_slot_ = 0;       // Of those sent; none is used again.
  std::size_t unreported_ = 0;
  int wait_ms_ = 100;       // For an answer; longer where there was none, since some are far away.
  bool is_trial_ = false;   // Set if the transaction will be aborted in any case.
  bool broke_off_ = false;  // The client has given up some of those sent.
  // The number of one that was refused may be missing, which breaks off a later transaction.
  bool has_gap_ = false;
  std::map<LaneId, std::uint64_t> refused_;  // Of lanes, the last that was told to be refused.
  SinkMarks marks_;                          // What Kafka has.
  std::int64_t mark_number_ = 0;             // Rises with each transaction.
  KafkaWatch watch_{true};                   // Its joining shows it at first.
  Bytes trouble_, failure_;
  bool looks_ = false;  // on_events() will come.
  // Reads the marks. A producer that asks for offsets crashes where it is told to look for their
  // coordinator again (librdkafka 2.0.2).
  std::unique_ptr<KafkaClient> reader_;
  rd_kafka_queue_s* answers_ = nullptr;
  KafkaClient client_;  // Goes first.
};

}  // namespace naru::broker
