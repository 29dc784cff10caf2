#include "broker/sink/kafka/source_link.hpp"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include <librdkafka/rdkafka.h>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include "storage/base/crc32c.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace asio = boost::asio;
using Outcome = SourceCore::Outcome;

namespace {

constexpr Seconds beat_every{1};

SourceRecord record_of(const rd_kafka_message_t& message, const std::string& topic) {
  const auto bytes = [](const void* data, std::size_t size) {
    return data == nullptr ? Bytes{} : Bytes{static_cast<const char*>(data), size};
  };
  rd_kafka_timestamp_type_t type = RD_KAFKA_TIMESTAMP_NOT_AVAILABLE;
  const std::int64_t made_at = rd_kafka_message_timestamp(&message, &type);
  SourceRecord record{{},
                      topic,
                      bytes(message.key, message.key_len),
                      bytes(message.payload, message.len),
                      made_at > 0 ? static_cast<WallMillis>(made_at) : 0};
  // A topic that is made anew counts from 0 again.
  record.id = topic + "-" + std::to_string(message.partition) + "-" +
              std::to_string(message.offset) + "-" + std::to_string(record.made_at);
  return record;
}

RecordMark record_mark_of(const rd_kafka_message_t& message) {
  const BytesView key{static_cast<const char*>(message.key), message.key_len};
  const BytesView value{static_cast<const char*>(message.payload), message.len};
  return {message.offset, rd_kafka_message_timestamp(&message, nullptr),
          crc32c(value, crc32c(key))};
}

}  // namespace

SourceLink::SourceLink(SourceHost& host, Plan plan, Rng rng)
    : host_(host),
      plan_(std::move(plan)),
      core_(plan_.settings, rng),
      letters_("source_dead_letter", "source", plan_.name) {
  facts_.name = plan_.name;
  facts_.kind = "kafka";
  facts_.from = plan_.from;
  facts_.to = plan_.to;
  facts_.address = plan_.address;
}

void SourceLink::start() {
  core_.begin(host_.now());
  keep_facts();
  thread_ = std::thread([this] {
    const auto work = asio::make_work_guard(context_);
    asio::post(context_, [this] {
      connect();
      beat();
    });
    context_.run();
    if (consumer_ && !is_lost_) consumer_->commit_and_wait(core_.done());
    consumer_.reset();
  });
  pthread_setname_np(thread_.native_handle(), ("source-" + plan_.name).substr(0, 15).c_str());
}

void SourceLink::stop() {
  if (!thread_.joinable()) return;
  context_.stop();
  thread_.join();
}

void SourceLink::connect() {
  is_lost_ = false;
  KafkaClientOwner& owner = *this;
  consumer_.reset();
  consumer_ = std::make_unique<KafkaConsumer>(context_, owner, plan_.properties, plan_.from);
  if (consumer_->client().get() == nullptr) on_fatal(0, consumer_->client().fault());
}

// Kafka gives this node's partitions to the nodes that can store their records.
void SourceLink::leave_group() {
  if (!is_lost_) consumer_->commit_and_wait(core_.done());
  on_fatal(0, "this node does not reach a majority of the cluster");
  consumer_.reset();
}

void SourceLink::beat() {
  if (host_.is_cut_off()) {
    if (consumer_) leave_group();
  } else if (is_lost_) {
    connect();
  }
  if (!is_lost_) core_.on_reached(consumer_->client().reaches_cluster(), host_.now());
  poll_consumer();  // Also when idle or paused: a consumer that does not poll leaves its group.
  lag_ = is_lost_ ? 0 : find_lag();
  turn();
  beat_timer_.expires_after(beat_every);
  beat_timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error) beat();
  });
}

// ---- what Kafka tells --------------------------------------------------------------------------

void SourceLink::on_fatal(int, BytesView why) {
  is_lost_ = true;  // beat() makes another.
  for (const std::int32_t each : core_.partitions()) core_.on_revoked(each);
  core_.on_fault(why, host_.now());
}

void SourceLink::on_assignment(bool is_given, rd_kafka_topic_partition_list_s& partitions) {
  if (is_lost_) return consumer_->unassign();
  if (!is_given) {
    consumer_->commit_and_wait(core_.done());
    if (core_.holds()) perform(SourceCore::Hold{false});  // Or they come back paused.
    for (const std::int32_t each : core_.partitions()) core_.on_revoked(each);
    return consumer_->unassign();
  }
  const auto committed = consumer_->read_committed(partitions);
  if (!committed) {
    consumer_->unassign();
    return on_fatal(0, committed.error().text);
  }
  consumer_->assign(core_.on_joined(*committed));
  if (core_.holds()) perform(SourceCore::Hold{true});
}

void SourceLink::on_events() {
  poll_consumer();
  turn();
}

void SourceLink::poll_consumer() {
  while (!is_lost_ && core_.polls()) {
    const KafkaConsumer::Message message = consumer_->poll();
    for (const std::int32_t each : consumer_->watch().take_interrupted(message.get())) {
      core_.on_interrupted(each, host_.now());
    }
    if (!message) break;
    on_message(*message);
  }
}

void SourceLink::on_message(const rd_kafka_message_s& message) {
  // A consumer gets its fatal error here, not through the error callback.
  if (message.err == RD_KAFKA_RESP_ERR__FATAL) {
    return on_fatal(message.err, rd_kafka_message_errstr(&message));
  }
  const bool is_end = message.err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
  if (message.err != RD_KAFKA_RESP_ERR_NO_ERROR && !is_end) {
    return core_.on_fault(rd_kafka_message_errstr(&message), host_.now());
  }
  if (core_.needs_log_start(message.partition, message.offset)) {
    core_.on_log_start(message.partition, consumer_->log_start(message.partition));
  }
  if (is_end) return core_.on_partition_end(message.partition, message.offset, host_.now());
  const auto place = core_.take(message.partition, record_mark_of(message), host_.now());
  if (place) start_one(*place, record_of(message, plan_.from));
}

// ---- what becomes of a record ------------------------------------------------------------------

const SourceRunRef& SourceLink::run_of(const SourcePlace& place) {
  auto& [run, ref] = runs_[place.partition];
  const bool is_new = !ref || run != place.run;
  if (is_new) ref = std::make_shared<SourceRun>(SourceRun{place.partition, false});
  run = place.run;
  return ref;
}

void SourceLink::start_one(const SourcePlace& place, const SourceRecord& record) {
  if (record.payload.size() > plan_.payload_max) {
    return bury(place, record, "it is larger than max_packet_size lets a message be");
  }
  if (!plan_.topic) return submit(place, record);
  SourceTopic::Made made = plan_.topic->make(record);
  if (!made.fault.empty()) return bury(place, record, made.fault);
  SourcePublish publish{std::move(made.topic), plan_.qos, plan_.retain, std::nullopt};
  if (plan_.expires_after.count() != 0) {
    const WallMillis now = host_.wall();
    const Millis age{record.made_at != 0 && record.made_at < now ? now - record.made_at : 0};
    if (age >= plan_.expires_after) return bury(place, record, "it has expired on its way");
    publish.expires_in = plan_.expires_after - age;
  }
  host_.publish(run_of(place), record, publish, told(place, record));
}

// A device's commands go one after another: none may overtake one that has to come again.
void SourceLink::submit(const SourcePlace& place, const SourceRecord& record) {
  const auto [turn, is_free] = turns_.try_emplace(record.key);
  if (is_free) {
    host_.command(plan_.name, record, told(place, record));
  } else {
    turn->second.emplace_back(place, record);
  }
}

SourceHost::Told SourceLink::told(const SourcePlace& place, const SourceRecord& record) {
  return [this, place, record](SourceAnswer answer, const Bytes& why) {
    asio::post(context_, [this, place, record, answer, why] {
      if (answer == SourceAnswer::refused) {
        bury(place, record, why);
      } else {
        const bool ok = answer == SourceAnswer::done;
        end_one(place, ok ? Outcome::published : Outcome::failed, why);
      }
      if (plan_.topic) return;
      const auto turn = turns_.find(record.key);
      auto waiting = std::move(turn->second);
      turns_.erase(turn);
      for (auto& [next, its_record] : waiting) {
        if (answer == SourceAnswer::failed) {
          end_one(next, Outcome::failed, why);
        } else {
          submit(next, its_record);
        }
      }
    });
  };
}

void SourceLink::bury(const SourcePlace& place, const SourceRecord& record, BytesView why) {
  letters_.add(record.key, why, host_.now());
  host_.bury(plan_.name, record, why, [this, place](SourceAnswer answer, const Bytes& fault) {
    asio::post(context_, [this, place, answer, fault] {
      end_one(place, answer == SourceAnswer::done ? Outcome::buried : Outcome::failed, fault);
    });
  });
}

void SourceLink::end_one(const SourcePlace& place, Outcome outcome, const Bytes& why) {
  if (consumer_ && !core_.polls())
    consumer_->client().look_again();  // What waits there wakes nobody.
  core_.on_done(place, outcome, why, host_.now());
  turn();
}

// ---- what the core asks for --------------------------------------------------------------------

void SourceLink::turn() {
  while (auto action = is_lost_ ? std::nullopt : core_.next(host_.now())) {
    std::visit([this](const auto& each) { perform(each); }, *action);
  }
  log_changes();
  keep_facts();
  const Instant at = core_.next_deadline();
  if (is_lost_ || at == Instant::never()) return;
  timer_.expires_after(std::max(Duration{0}, at - host_.now()));
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error) turn();
  });
}

void SourceLink::perform(const SourceCore::Seek& seek) { consumer_->seek(seek.partition, seek.to); }

void SourceLink::perform(const SourceCore::Commit& commit) { consumer_->commit(commit.positions); }

void SourceLink::perform(const SourceCore::Hold& hold) {
  consumer_->set_paused(core_.partitions(), hold.on);
  if (hold.on) consumer_->client().look_again();
}

void SourceLink::perform(const SourceCore::Truncation& truncation) {
  std::string why = "Kafka has truncated or recreated partition " +
                    std::to_string(truncation.partition) + "; the source went back from offset " +
                    std::to_string(truncation.from) + " to " + std::to_string(truncation.to);
  if (truncation.to > 0) {
    why += "; earlier records count as published, so reset the group's offset if they are new";
  }
  log(Severity::error, "source_truncated", {{"source", plan_.name}, {"why", why}});
  const std::lock_guard lock{facts_mutex_};
  facts_.truncation = std::move(why);
}

// ---- what others see ---------------------------------------------------------------------------

std::uint64_t SourceLink::find_lag() const {
  std::uint64_t lag = 0;
  for (const std::int32_t each : core_.partitions()) {
    lag += core_.lag_of(each, consumer_->position(each), consumer_->high_watermark(each));
  }
  return lag;
}

// Runs before keep_facts(). Only this thread writes facts_, so it reads them without the lock.
void SourceLink::log_changes() {
  if (const std::uint64_t lost = core_.counters().lost - facts_.counters.lost; lost != 0) {
    log(Severity::error, "source_lost",
        {{"source", plan_.name},
         {"records", lost},
         {"why", "Kafka deleted the records before they were read; raise the topic's retention"}});
  }
  const SourceCore::State state = core_.state();
  if (state == std::exchange(told_state_, state)) return;
  const bool is_stalled = state == SourceCore::State::stalled;
  log(is_stalled ? Severity::warning : Severity::notice, "source_" + std::string{name(state)},
      {{"source", plan_.name},
       {"address", plan_.address},
       {"why", is_stalled ? BytesView{core_.last_error()} : BytesView{}}});
}

void SourceLink::keep_facts() {
  const std::lock_guard lock{facts_mutex_};
  facts_.state = core_.state();
  state_since_ = core_.since();
  facts_.last_error = core_.last_error();
  facts_.lag = lag_;
  facts_.counters = core_.counters();
}

SourceFacts SourceLink::facts() const {
  const std::lock_guard lock{facts_mutex_};
  SourceFacts facts = facts_;
  facts.since = std::chrono::duration_cast<Seconds>(host_.now() - state_since_);
  return facts;
}

}  // namespace naru::broker
