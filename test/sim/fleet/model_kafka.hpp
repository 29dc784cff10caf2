// test/sim/fleet/model_kafka.hpp
//
// ModelKafka is the target of the simulated sinks, shared by all nodes. It stores a request's
// records together or not at all. With a transactional id, it also stores how far they reach in
// each lane, and rejects the writes of that id's earlier producers.
//
// A request that has left is carried out even if its producer is gone by then.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "broker/sink/sink_record.hpp"
#include "test/sim/fleet/world.hpp"

namespace naru::test {

struct KafkaRecord {
  broker::SinkPlace place;
  broker::SinkRecord record;
};

// A request and its response.
struct KafkaExchange {
  enum class Outcome : std::uint8_t {
    pending,
    done,
    failed,    // It may have been carried out all the same.
    silent,    // It was carried out, and no response ever comes.
    rejected,  // One of the records is bad.
  };

  std::uint64_t sender = 0, transactional_id = 0;  // Node ids. The second is 0 for none.
  std::uint64_t epoch = 0;                         // Of a write. A join returns it.
  std::vector<KafkaRecord> records{};              // Empty: a join, which starts a producer.
  bool is_trial = false;                           // Set for a write whose transaction is aborted.
  WallMillis sent_at = 0;
  std::vector<bool> is_rejected{};  // For each record of a write, once Kafka has got it.

  Instant due{};  // When the request arrives; with an outcome, when the response does.
  Outcome outcome = Outcome::pending;
  std::vector<broker::SinkPlace> marks{};  // Returned by a join.
};

class ModelKafka {
 public:
  enum class Outage : std::uint8_t {
    none,
    stall,      // Requests wait, and connections stay open.
    away,       // Requests wait, and an idle producer notices that too.
    failure,    // Every request fails.
    denial,     // An ACL allows each node only its own transactional id.
    rejection,  // Every record is rejected, exactly as a bad one.
  };
  // The chances for each request, or for each report.
  struct Faults {
    double slow = 0, failure = 0, lost_answer = 0, bad_report = 0;
  };

  ModelKafka(World& world, Rng rng) : world_(world), rng_(rng), bad_salt_(rng_.next()) {}

  void send(const std::shared_ptr<KafkaExchange>& exchange);
  void step();
  bool is_busy() const { return !requests_.empty() && !holds_requests(); }
  // Returns true if every attempt to store this report is rejected.
  bool is_bad(BytesView key, BytesView payload) const;
  // A calm world has none, or a bad last report would wait for a newer one for ever.
  bool has_bad_reports() const { return faults.bad_report != 0 && !world_.is_calm(); }

  Outage outage = Outage::none;
  Faults faults;
  std::function<void(const KafkaExchange&)> on_sent, on_checked, on_stored;  // Of writes.

 private:
  struct Transactions {
    std::uint64_t epoch = 0;
    std::map<broker::LaneId, broker::SinkPlace> marks;
  };

  bool holds_requests() const { return outage == Outage::stall || outage == Outage::away; }
  Duration latency();
  KafkaExchange::Outcome join(KafkaExchange& exchange);
  KafkaExchange::Outcome write(KafkaExchange& exchange);
  KafkaExchange::Outcome serve(KafkaExchange& exchange);

  World& world_;
  Rng rng_;
  const std::uint64_t bad_salt_;
  std::vector<std::shared_ptr<KafkaExchange>> requests_;
  std::map<std::uint64_t, Transactions> by_id_;
};

}  // namespace naru::test
