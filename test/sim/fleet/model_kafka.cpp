// test/sim/fleet/model_kafka.cpp
#include "test/sim/fleet/model_kafka.hpp"

#include "storage/base/crc32c.hpp"

namespace naru::test {

Duration ModelKafka::latency() { return Millis{rng_.below(rng_.chance(faults.slow) ? 3'000 : 20)}; }

bool ModelKafka::is_bad(BytesView key, BytesView payload) const {
  const std::uint64_t report = std::uint64_t{crc32c(key)} << 32 | Car::serial_of(payload).value();
  return Rng{bad_salt_ ^ report}.chance(faults.bad_report);
}

void ModelKafka::send(const std::shared_ptr<KafkaExchange>& exchange) {
  exchange->sent_at = world_.wall();
  exchange->due = world_.now() + latency();
  requests_.push_back(exchange);
  if (!exchange->records.empty()) on_sent(*exchange);
}

KafkaExchange::Outcome ModelKafka::join(KafkaExchange& exchange) {
  if (exchange.transactional_id == 0) return KafkaExchange::Outcome::done;
  if (exchange.transactional_id != exchange.sender) {
    if (outage == Outage::denial) return KafkaExchange::Outcome::failed;
    world_.count("sink: former writers fenced");
  }
  Transactions& transactions = by_id_[exchange.transactional_id];
  exchange.epoch = ++transactions.epoch;
  for (const auto& [lane, mark] : transactions.marks) exchange.marks.push_back(mark);
  return KafkaExchange::Outcome::done;
}

KafkaExchange::Outcome ModelKafka::write(KafkaExchange& exchange) {
  using enum KafkaExchange::Outcome;
  Transactions* const transactions =
      exchange.transactional_id != 0 ? &by_id_.at(exchange.transactional_id) : nullptr;
  if (transactions != nullptr && transactions->epoch != exchange.epoch) {
    world_.count("sink: writes of a fenced producer");
    return failed;
  }
  for (const auto& [place, record] : exchange.records) {
    const bool is_unfit = has_bad_reports() && is_bad(record.key, record.message->view().payload);
    exchange.is_rejected.push_back(is_unfit || outage == Outage::rejection);
  }
  if (on_checked) on_checked(exchange);
  if (std::ranges::count(exchange.is_rejected, true) != 0) return rejected;
  if (exchange.is_trial) return done;
  for (const auto& [place, record] : exchange.records) {
    if (transactions != nullptr)
      transactions->marks[place.lane] = {place.lane, place.offset + 1, place.rewind};
  }
  on_stored(exchange);
  if (!rng_.chance(faults.lost_answer)) return done;
  world_.trace("kafka loses its answer");
  world_.count("sink: answers lost");
  return rng_.chance(0.3) ? silent : failed;
}

KafkaExchange::Outcome ModelKafka::serve(KafkaExchange& exchange) {
  if (outage == Outage::failure || rng_.chance(faults.failure))
    return KafkaExchange::Outcome::failed;
  return exchange.records.empty() ? join(exchange) : write(exchange);
}

void ModelKafka::step() {
  constexpr WallMillis abandoned_lifetime = minute_ms;  // Kafka's timeout of a transaction.
  std::erase_if(requests_, [this](const std::shared_ptr<KafkaExchange>& exchange) {
    if (exchange.use_count() == 1 && world_.wall() > exchange->sent_at + abandoned_lifetime)
      return true;
    // The requests that an outage has held arrive in any order.
    if (holds_requests()) exchange->due = world_.now() + latency();
    if (holds_requests() || world_.now() < exchange->due) return false;
    exchange->outcome = serve(*exchange);
    exchange->due = world_.now() + latency();
    return true;
  });
}

}  // namespace naru::test
