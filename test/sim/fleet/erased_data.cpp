// test/sim/fleet/erased_data.cpp
#include "test/sim/fleet/erased_data.hpp"

#include "broker/replication/log/log_rows.hpp"
#include "broker/text/parse_number.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::test {
namespace {

// The copy that an earlier connection has sent can be in flight for this long.
constexpr WallMillis flight_time_max = minute_ms;

// Finds reports by their time of measurement, in a payload and in a state alike.
class ReportSearch {
 public:
  ReportSearch(const World& world, const ErasedData& erased) {
    const Car& own = *erased.erasure.car;
    for (const std::size_t serial : erased.serials)
      serials_[own.reports()[serial].measured_at] = serial;
    // Parked cars report at the same time.
    for (const auto& car : world.cars()) {
      for (std::size_t serial = 0; serial < car->reports().size(); ++serial) {
        if (car.get() != &own || !erased.covers_values(serial))
          serials_.erase(car->reports()[serial].measured_at);
      }
    }
  }

  void search(BytesView bytes, std::string_view place) {
    constexpr BytesView field = "measured_at";
    constexpr std::size_t distance_max = 8, digits = 13;
    for (std::size_t at = bytes.find(field); at != BytesView::npos;
         at = bytes.find(field, at + 1)) {
      for (std::size_t distance = 0; distance < distance_max; ++distance) {
        const BytesView text = bytes.substr(std::min(at + field.size() + distance, bytes.size()));
        const WallMillis time =
            broker::parse_number<WallMillis>(text.substr(0, digits)).value_or(0);
        if (const auto found = serials_.find(time); found != serials_.end())
          finding = "report " + std::to_string(found->second) + " in " + std::string{place};
      }
    }
  }

  std::string finding;

 private:
  std::map<WallMillis, std::size_t> serials_;
};

}  // namespace

ErasedData::ErasedData(const World& world, WallMillis its_asked_at)
    : erasure(world.events.erasures.back()),
      asked_at(its_asked_at),
      seen_sends(world.events.bridge_sends.size()),
      has_report_times(!world.has("untimed-cars")) {
  const DataEvents& events = world.events;
  const broker::StreamConfig& stream = *std::ranges::find(
      world.servers().front()->streams, telemetry_stream, &broker::StreamConfig::name);
  const Car& car = *erasure.car;
  for (std::size_t serial = 0; serial < car.reports().size(); ++serial) {
    const Report report = events.at_broker(car, serial);
    if (report.measured_at > erasure.to) break;
    const bool is_settled =
        events.stored_by(car, serial) < asked_at - (report.attempts == 1 ? 0 : flight_time_max);
    may_have_late_upload = may_have_late_upload || !is_settled;
    const bool is_covered =
        (report.measured_at >= erasure.from && has_report_times) ||
        (report.first_sent_at >= erasure.from && report.answered_at <= erasure.to);
    // The margin is for the clock of the lane's leader, which ends the range that is remembered.
    const bool is_late_upload = report.attempts == 0 && is_covered && has_report_times &&
                                report.measured_at >= erasure.from && !erasure.has_wrong_clock &&
                                report.measured_at + minute_ms < asked_at;
    if ((is_settled && is_covered) || is_late_upload) serials.insert(serial);
    serials_end = serial + 1;
    const bool may_have_expired =
        stream.retention_bytes != 0 ||
        report.first_sent_at + static_cast<WallMillis>(stream.retention.count()) <= world.wall();
    if (!world.uses_report_time() && report.answered_at > erasure.to && may_have_expired)
      undatable.insert(serial);
  }
}

void ErasedData::forget_resent(const DataEvents& events) {
  for (; seen_sends < events.bridge_sends.size(); ++seen_sends) {
    const auto [car, serial] = events.bridge_sends[seen_sends];
    if (car != erasure.car || serial >= serials_end) continue;
    serials.erase(serial);
    may_have_late_upload = true;
  }
}

bool ErasedData::is_in_force(const World& world) const {
  return std::ranges::none_of(world.events.restores, [this](const DataEvents::Restore& each) {
    return each.backup_at <= erasure.ended_at && each.restored_at >= erasure.asked_at;
  });
}

bool ErasedData::covers(const ReadRecord& record) const {
  if (record.car != erasure.car || record.received_at + flight_time_max >= asked_at) return false;
  const WallMillis measured_at = record.car->reports()[record.serial].measured_at;
  return overlaps(record.received_at, record.received_at) ||
         (has_report_times && overlaps(measured_at, measured_at));
}

std::string find_on_disk(const Server& server, const ErasedData& erased) {
  using storage::Family;
  ReportSearch reports{server.world, erased};
  for (std::size_t number = 0; number < storage::family_count_with_log; ++number) {
    const auto family = static_cast<Family>(number);
    const std::string place = "family " + std::to_string(number);
    for (auto rows = storage::scan_unpacked(server.disk, family, {}, {}); rows->valid();
         rows->next()) {
      const BytesView value = rows->value();
      reports.search(value, place);
      if (family == Family::log && rows->key().starts_with(storage::tail_block_tag))
        reports.search(storage::decompress_zstd(value.substr(1)).value_or(""), "a tail block");
    }
  }
  if (!server.world.is_cluster()) return reports.finding;
  const broker::StoredLogs logs = broker::read_logs(server.disk).value();
  for (const cluster::raft::Stored& group : logs.groups) {
    for (const cluster::raft::Entry& entry : group.entries) {
      if (entry.data) reports.search(*entry.data, "a Raft log");
    }
  }
  return reports.finding;
}

}  // namespace naru::test
