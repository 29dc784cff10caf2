#include "broker/sink/kafka/kafka_transactions.hpp"

#include <algorithm>
#include <set>

#include <librdkafka/rdkafka.h>

namespace naru::broker {

namespace {

constexpr int wait_ms_most = 1'600;
// Initialization continues between calls. Each error of a failing login causes another call, and
// longer waits would add up until the sink is reported as hung.
constexpr int init_wait_ms = 100;
constexpr int abort_ms = 250;
constexpr Millis again_after{20};
constexpr BytesView fenced =
    "Kafka fenced this producer: a transaction took more than a minute, or another narud is "
    "running with a copy of this store";

KafkaProperties transaction_properties(KafkaProperties properties, const SinkBatches& batches,
                                       const std::string& id) {
  properties.emplace_back("transactional.id", id);
  return with_batches(std::move(properties), batches);
}

bool is_fenced(int code) {
  return code == RD_KAFKA_RESP_ERR__FENCED || code == RD_KAFKA_RESP_ERR_PRODUCER_FENCED ||
         code == RD_KAFKA_RESP_ERR_INVALID_PRODUCER_EPOCH;
}

struct Marked {
  std::int64_t number = -1;  // None.
  SinkMarks marks;
};

// The newest of them has all lanes.
Marked newest_of(const rd_kafka_topic_partition_list_t& partitions) {
  Marked newest;
  for (int i = 0; i < partitions.cnt; ++i) {
    const rd_kafka_topic_partition_t& each = partitions.elems[i];
    if (each.metadata == nullptr || each.offset <= newest.number) continue;
    auto marks = parse_marks({static_cast<const char*>(each.metadata), each.metadata_size});
    if (marks) newest = {each.offset, std::move(*marks)};
  }
  return newest;
}

void ask_for_marks(rd_kafka_t* client, const std::string& group, rd_kafka_queue_t* answers) {
  rd_kafka_AdminOptions_t* const options =
      rd_kafka_AdminOptions_new(client, RD_KAFKA_ADMIN_OP_LISTCONSUMERGROUPOFFSETS);
  rd_kafka_error_destroy(rd_kafka_AdminOptions_set_require_stable_offsets(options, 1));
  rd_kafka_ListConsumerGroupOffsets_t* of =
      rd_kafka_ListConsumerGroupOffsets_new(group.c_str(), nullptr);
  rd_kafka_ListConsumerGroupOffsets(client, &of, 1, options, answers);
  rd_kafka_ListConsumerGroupOffsets_destroy(of);
  rd_kafka_AdminOptions_destroy(options);
}

}  // namespace

KafkaTransactions::KafkaTransactions(boost::asio::io_context& context, SinkTargetOwner& owner,
                                     const KafkaProperties& properties, const SinkBatches& batches,
                                     std::string id)
    : owner_(owner),
      single_(batches.single),
      id_(std::move(id)),
      client_(context, *this, KafkaClient::Role::producer,
              transaction_properties(properties, batches, id_)) {
  failure_ = client_.fault();
  KafkaProperties reading = properties;
  reading.emplace_back("group.id", id_);
  KafkaClientOwner& self = *this;
  reader_ = std::make_unique<KafkaClient>(context, self, KafkaClient::Role::consumer, reading);
  if (failure_.empty()) failure_ = reader_->fault();
  if (reader_->get() != nullptr) answers_ = rd_kafka_queue_new(reader_->get());
}

KafkaTransactions::~KafkaTransactions() {
  if (answers_ != nullptr) rd_kafka_queue_destroy(answers_);
  // librdkafka 2.0 fails an assertion if it is destroyed while it adds a partition to a
  // transaction. It adds none once the abort has begun, whether or not Kafka answers.
  if (!sent_.empty()) rd_kafka_error_destroy(rd_kafka_abort_transaction(client_.get(), abort_ms));
}

void KafkaTransactions::on_fatal(int code, BytesView why) {
  failure_ = is_fenced(code) ? fenced : why;
}

// ---- one transaction after another -------------------------------------------------------------

void KafkaTransactions::on_events() {
  looks_ = false;
  client_.poll();
  if (reader_) reader_->poll();
  while (failure_.empty() && step()) client_.poll();
  if (stage_ == Stage::idle && waiting_.empty() && failure_.empty()) watch_.look(client_, owner_);
  if (!trouble_.empty()) owner_.on_target_trouble(std::exchange(trouble_, {}));
  if (!failure_.empty()) owner_.on_target_failed(std::exchange(failure_, {}));
  owner_.on_told();  // Which may be our end.
}

bool KafkaTransactions::step() {
  const Stage before = stage_;
  switch (stage_) {
    case Stage::joining:
      if (!is_done(rd_kafka_init_transactions(client_.get(), init_wait_ms))) break;
      ask_for_marks(reader_->get(), id_, answers_);
      stage_ = Stage::reading;
      break;
    case Stage::reading:
      if (read_marks()) stage_ = Stage::idle;
      break;
    case Stage::idle: return begin();
    case Stage::sending: return end_sending();
    case Stage::marking:
      if (mark()) stage_ = Stage::committing;
      break;
    case Stage::committing:
      if (is_done(rd_kafka_commit_transaction(client_.get(), wait_ms_))) finish();
      break;
    case Stage::aborting:
      if (is_done(rd_kafka_abort_transaction(client_.get(), wait_ms_))) take_back();
      break;
    case Stage::over: return false;
  }
  if (stage_ != before) return true;
  client_.look_again(again_after);
  return false;
}

// Of a call that goes on by being made again. What is not to be tried again ends the target: the
// next one begins with what Kafka has.
bool KafkaTransactions::is_done(rd_kafka_error_s* error) {
  if (error == nullptr) return true;
  const int code = rd_kafka_error_code(error);
  if (is_fenced(code)) {
    failure_ = fenced;
  } else if (stage_ == Stage::marking && has_gap_ && rd_kafka_error_txn_requires_abort(error)) {
    has_gap_ = false;  // The client numbers anew. What breaks off again has another cause.
    stage_ = Stage::aborting;
  } else if (!rd_kafka_error_is_retriable(error)) {
    if (failure_.empty()) failure_ = rd_kafka_error_string(error);
  } else if (code != RD_KAFKA_RESP_ERR__TIMED_OUT) {
    trouble_ = rd_kafka_error_string(error);
  } else {
    wait_ms_ = std::min(2 * wait_ms_, wait_ms_most);  // Some calls begin anew when made again.
  }
  rd_kafka_error_destroy(error);
  return false;
}

bool KafkaTransactions::read_marks() {
  rd_kafka_event_t* const event = rd_kafka_queue_poll(answers_, wait_ms_);
  if (event == nullptr) return false;
  const auto* const result = rd_kafka_event_ListConsumerGroupOffsets_result(event);
  std::size_t count = 0;
  const auto* const groups =
      result == nullptr ? nullptr : rd_kafka_ListConsumerGroupOffsets_result_groups(result, &count);
  const rd_kafka_error_t* fault = count == 0 ? nullptr : rd_kafka_group_result_error(groups[0]);
  const auto* const partitions =
      count == 0 || fault != nullptr ? nullptr : rd_kafka_group_result_partitions(groups[0]);
  if (partitions != nullptr) {
    Marked newest = newest_of(*partitions);
    mark_number_ = newest.number + 1;
    marks_ = std::move(newest.marks);
    std::vector<SinkPlace> held;
    for (const auto& [lane, mark] : marks_) held.push_back({lane, mark.offset, mark.rewind});
    owner_.on_target_ready(held);
  } else {
    trouble_ = fault != nullptr ? rd_kafka_error_string(fault) : rd_kafka_event_error_string(event);
    ask_for_marks(reader_->get(), id_, answers_);
  }
  const bool done = partitions != nullptr;
  rd_kafka_event_destroy(event);
  if (!done) return false;
  rd_kafka_queue_destroy(std::exchange(answers_, nullptr));
  reader_.reset();
  return true;
}

bool KafkaTransactions::is_behind_refused(const SinkPlace& place) const {
  const auto refused = refused_.find(place.lane);
  return refused != refused_.end() && place.offset > refused->second;
}

void KafkaTransactions::choose() {
  std::set<LaneId> used, closed;  // The second: in which something has to wait.
  std::deque<Part> left;
  for (Part& each : std::exchange(waiting_, {})) {
    const LaneId lane = each.place.lane;
    const bool waits = closed.contains(lane) ||
                       (each.refusal ? used.contains(lane) : is_behind_refused(each.place));
    if (waits) {
      closed.insert(lane);
      left.push_back(std::move(each));
    } else if (each.refusal) {
      refused_[lane] = each.place.offset;
      owner_.on_refused(each.place, *each.refusal, each.why);
    } else {
      used.insert(lane);
      sent_.push_back(std::move(each));
    }
  }
  waiting_ = std::move(left);
}

// REQUIRES: choose() has found nothing, so each waiting record is after a refused one.
void KafkaTransactions::choose_trial() {
  std::map<LaneId, std::uint64_t> first;
  for (Part& each : std::exchange(waiting_, {})) {
    const SinkPlace place = each.place;
    const bool is_first = first.try_emplace(place.lane, place.offset).first->second == place.offset;
    (is_first && !each.is_tried && !each.refusal ? sent_ : waiting_).push_back(std::move(each));
  }
}

bool KafkaTransactions::begin() {
  choose();
  is_trial_ = single_ && sent_.empty();
  if (is_trial_) choose_trial();
  if (sent_.empty()) return false;
  if (!is_done(rd_kafka_begin_transaction(client_.get()))) {
    if (is_trial_) take_back();
    return false;
  }
  stage_ = Stage::sending;
  produce_all();
  return true;
}

void KafkaTransactions::produce_all() {
  unreported_ = 0;
  broke_off_ = false;
  for (std::size_t at = 0; at < sent_.size(); ++at) {
    sent_[at].is_unconfirmed = false;
    const int code = produce(client_.get(), sent_[at].record, first_slot_ + at);
    const char* const why = rd_kafka_err2str(static_cast<rd_kafka_resp_err_t>(code));
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
      ++unreported_;
    } else if (code == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE) {  // By itself, as we know ourselves.
      refuse(sent_, at, Refusal::invalid, why);
    } else if (const auto refusal = refusal_of(code)) {
      refuse(sent_, at, *refusal, why);
    } else if (failure_.empty()) {
      failure_ = why;
    }
  }
}

void KafkaTransactions::on_report(const rd_kafka_message_s& message) {
  if (slot_of(message) < first_slot_) return;
  --unreported_;
  // Where a transaction breaks off the client purges what it has not sent.
  const bool is_purged = message.err == RD_KAFKA_RESP_ERR__PURGE_QUEUE ||
                         message.err == RD_KAFKA_RESP_ERR__PURGE_INFLIGHT;
  broke_off_ = broke_off_ || is_purged;
  if (is_only_inferred(message)) sent_[slot_of(message) - first_slot_].is_unconfirmed = true;
  if (message.err == RD_KAFKA_RESP_ERR_NO_ERROR || is_purged) return;
  const char* const why = rd_kafka_err2str(message.err);
  if (auto refusal = refusal_of(message.err)) {
    if (*refusal == Refusal::together && single_) refusal = Refusal::unfit;
    refuse(sent_, slot_of(message) - first_slot_, *refusal, why);
  } else if (failure_.empty()) {
    failure_ = why;
  }
}

// With all parts of that record: some of them would be there without the others.
void KafkaTransactions::refuse(std::deque<Part>& parts, std::size_t at, Refusal refusal,
                               BytesView why) {
  const SinkPlace place = parts[at].place;
  while (at > 0 && parts[at - 1].place.is_same_record(place)) --at;
  for (; at < parts.size() && parts[at].place.is_same_record(place); ++at) {
    parts[at].refusal = refusal;
    parts[at].why = why;
  }
}

bool KafkaTransactions::end_sending() {
  const auto is_refused = [](const Part& each) { return each.refusal.has_value(); };
  const auto is_of_batch = [](const Part& each) { return each.refusal == Refusal::together; };
  if (std::ranges::any_of(sent_, is_of_batch)) {
    stage_ = Stage::over;
    for (const Part& each : sent_) {
      if (is_of_batch(each)) owner_.on_refused(each.place, Refusal::together, each.why);
    }
    return false;
  }
  if (std::ranges::any_of(sent_, is_refused)) {
    has_gap_ = true;
    stage_ = Stage::aborting;
    return true;
  }
  // One that broke off gets no more reports. Its client takes no marks, but says why.
  if (unreported_ != 0 && !broke_off_) return false;
  // Kafka may not have an unconfirmed record. An abort hides the records that overtook it.
  const bool is_incomplete = !broke_off_ && std::ranges::any_of(sent_, &Part::is_unconfirmed);
  stage_ = is_incomplete || is_trial_ ? Stage::aborting : Stage::marking;
  if (!is_trial_ || is_incomplete || broke_off_) return true;
  for (Part& each : sent_) {
    each.is_tried = true;
    owner_.on_tried(each.place);
  }
  return true;
}

bool KafkaTransactions::mark() {
  SinkMarks marks = marks_;
  for (const Part& each : sent_)
    marks[each.place.lane] = {each.place.offset + 1, each.place.rewind};
  const Bytes text = text_of(marks);
  rd_kafka_topic_partition_list_t* const offsets = rd_kafka_topic_partition_list_new(1);
  rd_kafka_topic_partition_t* const at =
      rd_kafka_topic_partition_list_add(offsets, sent_.front().record.topic.c_str(), 0);
  at->offset = mark_number_;
  at->metadata = const_cast<char*>(text.data());
  at->metadata_size = text.size();
  rd_kafka_consumer_group_metadata_t* const group =
      rd_kafka_consumer_group_metadata_new(id_.c_str());
  const bool done =
      is_done(rd_kafka_send_offsets_to_transaction(client_.get(), offsets, group, wait_ms_));
  at->metadata = nullptr;  // It is ours.
  rd_kafka_consumer_group_metadata_destroy(group);
  rd_kafka_topic_partition_list_destroy(offsets);
  return done;
}

void KafkaTransactions::finish() {
  ++mark_number_;
  first_slot_ += sent_.size();
  for (const Part& each : std::exchange(sent_, {})) {
    marks_[each.place.lane] = {each.place.offset + 1, each.place.rewind};
    owner_.on_delivered(each.place);
  }
  stage_ = Stage::idle;
}

// Nobody will see what was sent; it goes again, and who was refused is told of in its turn.
void KafkaTransactions::take_back() {
  first_slot_ += sent_.size();
  std::ranges::move(waiting_, std::back_inserter(sent_));
  waiting_ = std::exchange(sent_, {});
  stage_ = Stage::idle;
}

// ---- what comes --------------------------------------------------------------------------------

void KafkaTransactions::look() {
  if (!std::exchange(looks_, true)) client_.look_again();
}

void KafkaTransactions::send(SinkPlace place, const SinkRecord& record) {
  const bool goes_on = !waiting_.empty() && waiting_.back().place.is_same_record(place);
  const std::optional<Refusal> refusal = goes_on ? waiting_.back().refusal : std::nullopt;
  Bytes why = refusal ? waiting_.back().why : Bytes{};
  waiting_.push_back({place, record, refusal, std::move(why)});
  if (const Bytes fault = fault_of(record); !fault.empty()) {
    refuse(waiting_, waiting_.size() - 1, Refusal::invalid, fault);
  }
  look();
}

void KafkaTransactions::on_lanes(const std::vector<SinkLane>& lanes) {
  for (const SinkLane& each : lanes) {
    const auto refused = refused_.find(each.lane);
    if (refused == refused_.end() || each.next <= refused->second) continue;
    refused_.erase(refused);
    look();
  }
}

}  // namespace naru::broker
