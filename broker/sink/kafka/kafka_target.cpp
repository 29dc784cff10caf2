#include "broker/sink/kafka/kafka_target.hpp"

#include <algorithm>
#include <span>

#include <librdkafka/rdkafka.h>

namespace naru::broker {

namespace {

KafkaProperties properties_of(KafkaProperties properties, const SinkBatches& batches) {
  // A single one has nobody of its lane behind it whom it could overtake.
  properties.emplace_back("enable.gapless.guarantee", batches.single ? "false" : "true");
  return with_batches(std::move(properties), batches);
}

}  // namespace

KafkaTarget::KafkaTarget(boost::asio::io_context& context, SinkTargetOwner& owner,
                         const KafkaProperties& properties, const SinkBatches& batches)
    : owner_(owner),
      client_(context, *this, KafkaClient::Role::producer, properties_of(properties, batches)) {
  failure_ = client_.fault();
}

void KafkaTarget::on_report(const rd_kafka_message_s& message) {
  const std::size_t slot = slot_of(message);
  const SinkPlace place = places_[slot];
  free_places_.push_back(slot);
  const bool is_inferred = is_only_inferred(message);
  queue_.on_report(slot, message.err == RD_KAFKA_RESP_ERR_NO_ERROR && !is_inferred);
  if (is_inferred) {
    failure_ = "Kafka acknowledged a batch but not the one before it; both are sent again";
  } else if (message.err == RD_KAFKA_RESP_ERR_NO_ERROR) {
    told_.push_back({place, std::nullopt, {}});
  } else {
    note(place, message.err);
  }
}

void KafkaTarget::note(SinkPlace place, int code) {
  const char* const why = rd_kafka_err2str(static_cast<rd_kafka_resp_err_t>(code));
  // These follow a fatal error, whose cause on_fatal() or the refused record's report names.
  if (code == RD_KAFKA_RESP_ERR__FATAL || code == RD_KAFKA_RESP_ERR__PURGE_QUEUE) return;
  if (const auto refusal = refusal_of(code)) {
    told_.push_back({place, refusal, why});
  } else if (failure_.empty()) {
    failure_ = why;
  }
}

void KafkaTarget::on_fatal(int code, BytesView why) {
  if (code == RD_KAFKA_RESP_ERR__GAPLESS_GUARANTEE) {
    has_ended_ = true;  // What was refused is told record by record.
  } else {
    failure_ = why;
  }
}

void KafkaTarget::poll_and_release() {
  const std::size_t told_before = told_.size();
  client_.poll();
  // The owner learns of a refusal first. It may destroy the target, so that no waiting record
  // overtakes the refused one.
  const auto is_refused = [](const Told& each) { return each.refusal.has_value(); };
  if (std::ranges::any_of(std::span{told_}.subspan(told_before), is_refused)) {
    return client_.look_again();
  }
  if (failure_.empty()) queue_.release();
}

void KafkaTarget::on_events() {
  poll_and_release();
  const bool is_idle = places_.size() == free_places_.size() && told_.empty();
  if (is_idle && failure_.empty()) watch_.look(client_, owner_);
  for (const Told& each : std::exchange(told_, {})) {
    if (each.refusal) {
      refused_ = each.why;
      has_told_of_batch_ = has_told_of_batch_ || each.refusal == Refusal::together;
      owner_.on_refused(each.place, *each.refusal, each.why);
    } else {
      owner_.on_delivered(each.place);
    }
  }
  if (has_ended_ && !refused_.empty() && !has_told_of_batch_) failure_ = refused_;
  if (!trouble_.empty()) owner_.on_target_trouble(std::exchange(trouble_, {}));
  if (!failure_.empty()) owner_.on_target_failed(std::exchange(failure_, {}));
  owner_.on_told();  // Which may be our end.
}

void KafkaTarget::send(SinkPlace place, const SinkRecord& record) {
  if (Bytes fault = fault_of(record); !fault.empty()) {
    told_.push_back({place, Refusal::invalid, std::move(fault)});
    return client_.look_again();
  }
  if (free_places_.empty()) {
    free_places_.push_back(places_.size());
    places_.emplace_back();
  }
  const std::size_t slot = free_places_.back();
  free_places_.pop_back();
  places_[slot] = place;
  queue_.send(record, slot);
}

void KafkaTarget::on_rejected(std::size_t slot, int code) {
  const SinkPlace place = places_[slot];
  free_places_.push_back(slot);
  if (code == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE) {  // By itself, as we know ourselves.
    told_.push_back(
        {place, Refusal::invalid, rd_kafka_err2str(RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE)});
  } else {
    note(place, code);
  }
  client_.look_again();
}

}  // namespace naru::broker
