// test/sim/fleet/sink_check.cpp
#include "test/sim/fleet/sink_check.hpp"

#include "broker/rules/stream_note.hpp"
#include "storage/tables/schema.hpp"

namespace naru::test {

// ---- what happens ------------------------------------------------------------------------------

void SinkCheck::on_checked(const KafkaExchange& write) {
  const bool is_accepted = std::ranges::count(write.is_rejected, true) == 0;
  for (std::size_t i = 0; i < write.records.size(); ++i) {
    const broker::SinkRecord& record = write.records[i].record;
    const WallMillis received_at = record.message->view().stamp.received_at;
    if (write.is_rejected[i]) {
      const ReportId report{record.key, Car::serial_of(record.message->view().payload).value()};
      WallMillis& oldest = rejected_.try_emplace(report, received_at).first->second;
      oldest = std::min(oldest, received_at);
    }
    if (!is_accepted) continue;
    std::erase_if(rejected_, [&](const auto& each) {
      // The order of a lane counts too, because a clock can step back.
      const bool is_outdone = received_at >= each.second ||
                              cluster::lane_of(each.first.first) == write.records[i].place.lane;
      if (is_outdone) outdone_.insert(each.first);
      return is_outdone;
    });
  }
}

void SinkCheck::on_stored(const KafkaExchange& write) {
  for (const auto& [place, record] : write.records) {
    const Car* const car = world_.find_car(record.key);
    const auto serial = Car::serial_of(record.message->view().payload);
    if (car == nullptr || !serial || *serial >= car->reports().size())
      return world_.fail("the target has a record of " + record.key + " that no car has sent");
    world_.trace("kafka stores ", car->id, "'s report ", *serial, ", sequence ", record.sequence);
    world_.count("sink: records stored");
    received_[car->id].arrivals.push_back({record.sequence, *serial, world_.wall()});
    world_.note_sighting({*car, *serial, write.sent_at, "the sink's target"});
  }
}

void SinkCheck::on_dead_letter(Server& server, BytesView key) {
  const broker::LaneId lane = cluster::lane_of(key);
  const auto rows = server.node()->reader().scan(
      storage::Family::stream, storage::stream_key(lane, broker::dead_letter_stream, 0),
      storage::stream_key(lane, broker::dead_letter_stream, UINT64_MAX));
  for (storage::StreamRow row; rows->valid(); rows->next()) {
    storage::MessageView message;
    // A rule's dead letter has another note.
    if (!storage::decode_row(rows->value(), row) || row.key != key ||
        static_cast<broker::StreamNote>(row.note) != broker::StreamNote::refused || !row.message ||
        !storage::decode_message(*row.message, message))
      continue;
    const std::size_t serial = Car::serial_of(message.payload).value();
    if (!received_[row.key].dead_letters.insert(serial).second) continue;
    world_.trace(key, "'s report ", serial, " is a dead letter");
    world_.count("sink: dead letters");
    if (!outdone_.contains({row.key, serial}))
      fail(*world_.find_car(key), serial, "is a dead letter, but no newer record was accepted");
  }
}

void SinkCheck::on_lost(const Server& server, std::uint64_t records) {
  world_.trace(server.name, "'s sink counts ", records, " lost records");
  world_.count("sink: records counted as lost", records);
  losses_.insert(losses_.end(), records, world_.wall());
  const broker::StreamConfig& stream =
      *std::ranges::find(server.streams, telemetry_stream, &broker::StreamConfig::name);
  if (!world_.has("waits-for-sink") || world_.has("short-disk"))
    age_limit_ = std::min(age_limit_, static_cast<WallMillis>(stream.retention.count()));
  if (stream.retention_bytes != 0 && (bytes_limit_ == 0 || stream.retention_bytes < bytes_limit_))
    bytes_limit_ = stream.retention_bytes;
}

// ---- why a record may be gone ------------------------------------------------------------------

void SinkCheck::sum_traffic() {
  for (const auto& car : world_.cars()) {
    for (std::size_t serial = 0; serial < car->reports().size(); ++serial) {
      const Report report = world_.events.at_broker(*car, serial);
      first_sent_.insert(first_sent_.end(), report.attempts, report.first_sent_at);
      if (report.answer != Report::Answer::none)
        answered_.insert(answered_.end(), report.attempts, report.answered_at);
    }
  }
  std::ranges::sort(first_sent_);
  std::ranges::sort(answered_);
}

// The size limit deletes the oldest records first, and each node can keep an equal share of it
// (streams.md). Only the attempts that were answered earlier are surely older.
WallMillis SinkCheck::earliest_expiry(const Report& report) const {
  constexpr std::uint64_t record_bytes_max = 300;
  if (losses_.empty()) return no_event;
  const WallMillis by_age = age_limit_ == no_event ? no_event : report.first_sent_at + age_limit_;
  if (bytes_limit_ == 0) return by_age;
  // After a restart, records are ordered by their times, which a wrong clock can show twice.
  if (world_.has("wrong-clock")) return report.first_sent_at;
  const auto older = static_cast<std::size_t>(
      std::ranges::lower_bound(answered_, report.first_sent_at) - answered_.begin());
  const std::size_t excess = older + bytes_limit_ / world_.servers().size() / record_bytes_max;
  return excess < first_sent_.size() ? std::min(by_age, first_sent_[excess]) : by_age;
}

// A restore undoes what was stored after its backup (backup.md).
bool SinkCheck::may_be_removed(const Car& car, std::size_t serial) const {
  const Report report = world_.events.at_broker(car, serial);
  const WallMillis stored_by =
      report.answer == Report::Answer::acknowledged ? report.answered_at : no_event;
  return world_.events.may_be_erased(car, serial, stored_by) ||
         std::ranges::any_of(world_.events.restores, [&](const DataEvents::Restore& each) {
           return stored_by >= each.backup_at && report.first_sent_at <= each.restored_at;
         });
}

bool SinkCheck::has_restore_between(WallMillis from, WallMillis to) const {
  return std::ranges::any_of(world_.events.restores, [&](const DataEvents::Restore& each) {
    return from <= each.restored_at && each.restored_at <= to;
  });
}

// ---- the promise -------------------------------------------------------------------------------

void SinkCheck::fail(const Car& car, std::size_t serial, const std::string& what) {
  world_.fail(car.id + "'s report " + std::to_string(serial) + ", measured on " +
              world_.time_text(car.reports()[serial].measured_at) + ", " + what);
}

// A consumer skips each record whose sequence is not above the last of its key (kafka.md). It must
// then have each report, in the order in which the car has sent them. A report that the car has
// sent again is a record of its own.
void SinkCheck::check_arrivals(const Car& car) {
  std::map<std::uint64_t, Arrival> by_sequence;  // The latest arrival of each.
  std::map<std::size_t, std::uint16_t> records;  // By serial.
  for (const Arrival& arrival : received_[car.id].arrivals) {
    const Report report = world_.events.at_broker(car, arrival.serial);
    const auto complain = [&](const std::string& what) {
      fail(car, arrival.serial, what + " on " + world_.time_text(arrival.at));
    };
    const auto [known, is_new] = by_sequence.try_emplace(arrival.sequence, arrival);
    if (!is_new) {
      const Arrival before = std::exchange(known->second, arrival);
      world_.count("sink: records repeated");
      if (before.serial != arrival.serial) complain("has the sequence of another report");
      // After a restore, records can repeat (backup.md).
      if (is_exactly_once_ && !has_restore_between(before.at, arrival.at))
        complain("arrives again despite exactly-once");
      continue;
    }
    const auto counted = records.try_emplace(arrival.serial).first;
    if (++counted->second > report.attempts) complain("has more records than the car has sent");
    const bool is_late = std::next(known) != by_sequence.end() ||
                         (counted->second == 1 && std::next(counted) != records.end());
    // The sink may have passed a deleted record, of which a request, a resend or a backup had a
    // copy.
    if (is_late && !may_be_removed(car, arrival.serial) && arrival.at < earliest_expiry(report) &&
        !world_.may_lose_first_copy(car, arrival.serial))
      complain("arrives after a newer one");
  }
}

void SinkCheck::find_missing(const Car& car, std::vector<Missing>& missing) {
  const Received& received = received_[car.id];
  std::vector<bool> has_arrived(car.reports().size());
  for (const Arrival& each : received.arrivals) has_arrived[each.serial] = true;
  for (std::size_t serial = 0; serial < car.reports().size(); ++serial) {
    // The bridge's checker accounts for a report that only its Pi has acknowledged.
    const Report report = world_.events.at_broker(car, serial);
    if (report.answer != Report::Answer::acknowledged || has_arrived[serial] ||
        received.dead_letters.contains(serial))
      continue;
    if (may_be_removed(car, serial)) {
      world_.count("sink: reports erased or undone");
    } else {
      missing.push_back({earliest_expiry(report), &car, serial});
    }
  }
}

void SinkCheck::check() {
  sum_traffic();
  std::vector<Missing> missing;
  for (const auto& car : world_.cars()) {
    check_arrivals(*car);
    find_missing(*car, missing);
  }
  world_.count("sink: reports expired", missing.size());
  // The report that can expire last takes the loss that was counted last, and so on.
  std::ranges::stable_sort(missing, std::ranges::greater{}, &Missing::may_expire_at);
  auto loss = losses_.rbegin();
  for (const Missing& each : missing) {
    if (loss == losses_.rend() || *loss < each.may_expire_at)
      return fail(*each.car, each.serial, "has not reached the sink, and is not counted as lost");
    ++loss;
  }
}

}  // namespace naru::test
