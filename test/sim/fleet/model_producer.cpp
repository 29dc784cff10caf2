// test/sim/fleet/model_producer.cpp
#include "test/sim/fleet/model_producer.hpp"

namespace naru::test {

ModelProducer::ModelProducer(World& world, ModelKafka& kafka, broker::SinkTargetOwner& owner,
                             Options options)
    : world_(world), kafka_(kafka), owner_(owner), options_(std::move(options)) {
  request({});
}

void ModelProducer::request(std::vector<KafkaRecord> records, bool is_trial) {
  exchange_ = std::make_shared<KafkaExchange>(KafkaExchange{
      options_.sender, options_.transactional_id, epoch_, std::move(records), is_trial});
  kafka_.send(exchange_);
}

void ModelProducer::on_lanes(const std::vector<broker::SinkLane>& lanes) {
  if (rejected_.empty()) return;
  for (const broker::SinkLane& lane : lanes) {
    const auto found = rejected_.find(lane.lane);
    if (found != rejected_.end() && lane.next > found->second) rejected_.erase(found);
  }
}

void ModelProducer::on_rejection(const KafkaExchange& exchange) {
  if (!options_.names_bad_records) {
    has_ended_ = true;
    for (const KafkaRecord& each : exchange.records)
      owner_.on_refused(each.place, broker::Refusal::together, "a record is bad");
    return;
  }
  for (std::size_t i = exchange.records.size(); i-- != 0;)
    waiting_.push_front({exchange.records[i], exchange.is_rejected[i]});
}

// As in KafkaTransactions, the first record after a rejected one is tried, and stays in the queue.
void ModelProducer::send_trial() {
  std::set<broker::LaneId> seen;
  const auto first = std::ranges::find_if(waiting_, [&seen](const Waiting& each) {
    return seen.insert(each.sent.place.lane).second && !each.is_tried;
  });
  if (first != waiting_.end()) request({first->sent}, true);
}

void ModelProducer::on_trial(const KafkaExchange& exchange) {
  const broker::SinkPlace place = exchange.records.front().place;
  Waiting& tried =
      *std::ranges::find(waiting_, place, [](const Waiting& each) { return each.sent.place; });
  tried.is_tried = true;
  tried.is_rejected = exchange.is_rejected.front();
  if (!tried.is_rejected) owner_.on_tried(place);
}

void ModelProducer::on_response(const KafkaExchange& exchange) {
  if (exchange.outcome == KafkaExchange::Outcome::failed) {
    has_ended_ = true;
    return owner_.on_target_failed("the request has failed");
  }
  if (exchange.is_trial) return on_trial(exchange);
  if (exchange.outcome == KafkaExchange::Outcome::rejected) return on_rejection(exchange);
  for (const KafkaRecord& each : exchange.records) owner_.on_delivered(each.place);
  if (!exchange.records.empty()) return;
  epoch_ = exchange.epoch;
  owner_.on_target_ready(exchange.marks);
}

bool ModelProducer::watch_connection() {
  const bool is_away = kafka_.outage == ModelKafka::Outage::away;
  if (std::exchange(is_away_, is_away) == is_away) return false;
  is_away ? owner_.on_target_away() : owner_.on_target_ready({});
  return true;
}

// A rejection is reported once the earlier records of its lane are stored.
bool ModelProducer::send_waiting() {
  std::vector<KafkaRecord> batch;
  std::set<broker::LaneId> in_batch, blocked;
  bool has_told = false;
  for (Waiting& each : std::exchange(waiting_, {})) {
    const broker::SinkPlace place = each.sent.place;
    const bool must_wait =
        each.is_rejected ? in_batch.contains(place.lane) : rejected_.contains(place.lane);
    if (must_wait || blocked.contains(place.lane)) {
      blocked.insert(place.lane);
      waiting_.push_back(std::move(each));
    } else if (each.is_rejected) {
      if (options_.transactional_id != 0) rejected_[place.lane] = place.offset;
      owner_.on_refused(place, broker::Refusal::unfit, "the record is bad");
      has_told = true;
    } else {
      in_batch.insert(place.lane);
      batch.push_back(std::move(each.sent));
    }
  }
  batch.empty() ? send_trial() : request(std::move(batch));
  return has_told;
}

void ModelProducer::step() {
  if (has_ended_) return;
  if (exchange_) {
    if (!is_busy() || world_.now() < exchange_->due) return;
    on_response(*std::exchange(exchange_, nullptr));
  } else if (!watch_connection() && (is_away_ || waiting_.empty() || !send_waiting())) {
    return;
  }
  owner_.on_told();
}

bool ModelProducer::is_busy() const {
  using enum KafkaExchange::Outcome;
  return exchange_ && exchange_->outcome != pending && exchange_->outcome != silent;
}

}  // namespace naru::test
