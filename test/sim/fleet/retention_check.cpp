// test/sim/fleet/retention_check.cpp
//
// Reads the telemetry stream now and then, and checks the promise of streams.md: a record stays in
// the order of its key until its age or the size limit deletes it, and then it goes in time. With
// the feature `retention`, the stream has a short retention, a size limit, or both.
#include "test/sim/fleet/fault_times.hpp"
#include "test/sim/fleet/parts.hpp"
#include "test/sim/fleet/stream_reading.hpp"

namespace naru::test {
namespace {

// The size limit also counts a record's sender, properties and header, which the API does not show.
constexpr std::uint64_t hidden_bytes_max = 64, hidden_bridge_bytes_max = 128;
constexpr std::uint64_t report_bytes_max = 150;  // Its key, topic and payload.

class RetentionCheck final : public Part {
 public:
  explicit RetentionCheck(World& world) : world_(world), rng_(world.rng_for("retention")) {
    if (world.chooses("retention", 0.5)) shorten_retention();
    read_at_ = world.wall() + some_pause();
  }

  void step() override {
    faults_.step(world_);
    const auto& erasures = world_.events.erasures;
    if (erasures_ < erasures.size() && erasures[erasures_].is_confirmed) {
      ++erasures_;
      read_at_ = world_.wall();
    }
    if (!is_reading_ && world_.wall() >= read_at_) read();
  }
  bool is_busy() const override { return grace_.is_busy(world_); }
  WallMillis next_event() const override { return is_reading_ ? no_event : read_at_; }

  void check() override {
    is_last_ = true;
    const WallMillis from = read_at_ = world_.wall();
    if (world_.run_until([&] { return passed_at_ >= from; }, Millis{hour_ms}) && passed_at_ < from)
      world_.fail("the stream cannot be read after the faults have ended");
    is_over_ = true;
    read_at_ = no_event;
  }

 private:
  struct CarRecords {
    std::set<std::size_t> present;  // The serials that the last complete read has returned.
    std::set<std::size_t> gone;     // Deleted by the size limit.
    std::size_t first_young = 0;    // Earlier reports are older than the retention.
  };
  // What a read says about the size limit.
  struct Sizes {
    std::uint64_t shown = 0;     // Of the records that it has returned.
    std::uint64_t possible = 0;  // The most that a trim since the previous read can have left.
    std::string deleted;         // A report that only the size limit can have deleted.
  };

  const broker::StreamConfig& stream() const {
    return *std::ranges::find(world_.servers().front()->streams, telemetry_stream,
                              &broker::StreamConfig::name);
  }
  WallMillis retention() const { return static_cast<WallMillis>(stream().retention.count()); }
  WallMillis some_pause() { return rng_.below((world_.is_cluster() ? 8 : 3) * day_ms); }

  void shorten_retention() {
    const bool has_limit = world_.chooses("size-limit", 0.5);
    const WallMillis longest = has_limit ? 20 * day_ms : rng_.chance(0.3) ? hour_ms : day_ms;
    const Millis age{10 * minute_ms + rng_.below(longest)};
    std::uint64_t bytes = has_limit ? 3'000 + rng_.below(25'000) : 0;
    // A limit that is never reached tells the other checks that a record of any age can go.
    if (has_limit && world_.chooses("short-disk", 0.4)) bytes = std::uint64_t{1} << 40;
    world_.trace("retention: ", age.count(), " ms, ", bytes, " bytes");
    for (Server* const server : world_.servers()) {
      const auto own =
          std::ranges::find(server->streams, telemetry_stream, &broker::StreamConfig::name);
      own->retention = age;
      own->retention_bytes = bytes;
    }
  }

  void read() {
    is_reading_ = true;
    read_at_ = is_over_ ? no_event : world_.wall() + some_pause();
    read_stream(world_, telemetry_stream, [this](const StreamReading& reading) {
      is_reading_ = false;
      if (reading.is_complete) return check_reading(reading);
      if (world_.is_calm()) read_at_ = std::min(read_at_, world_.wall() + 10'000);
    });
  }

  void check_reading(const StreamReading& reading) {
    world_.count("retention checks");
    Sizes sizes;
    for (const ReadRecord& each : reading.records) {
      const std::uint64_t bytes = each.key.size() + each.topic.size() + each.payload.size();
      sizes.shown += bytes;
      sizes.possible += bytes + hidden_bytes();
    }
    for (const auto& car : world_.cars()) check_car(*car, reading, sizes);
    check_size_deletion(sizes);
    restores_ = world_.events.restores.size();
    const std::string overdue = find_overdue(reading, sizes);
    if (overdue.empty()) {
      grace_.reset();
      passed_at_ = reading.asked_at;
    } else if (!grace_.extend(world_, faults_)) {
      world_.fail(overdue);
    } else {
      read_at_ = std::min(read_at_, world_.wall() + 1'000);
    }
  }

  std::uint64_t hidden_bytes() const {
    return hidden_bytes_max + (world_.has("bridge") ? hidden_bridge_bytes_max : 0);
  }

  // A report that was sent twice can be stored twice, and so has no single place in the order.
  std::set<std::size_t> check_order(const Car& car, const StreamReading& reading) {
    std::set<std::size_t> serials;
    std::uint64_t sequence = 0;
    std::size_t newest = 0;
    for (const ReadRecord& each : reading.records) {
      if (each.car != &car) continue;
      if (each.sequence <= std::exchange(sequence, each.sequence))
        world_.fail(car.id + "'s sequence " + std::to_string(sequence) + " does not ascend");
      if (!serials.insert(each.serial).second) continue;
      if (car.reports().at(each.serial).attempts != 1 || at_broker(car, each.serial).attempts != 1)
        continue;
      if (each.serial < std::exchange(newest, each.serial))
        world_.fail(name_of(car, each.serial) + " is out of order in the stream");
    }
    return serials;
  }

  void check_car(const Car& car, const StreamReading& reading, Sizes& sizes) {
    CarRecords& known = cars_[car.id];
    std::set<std::size_t> present = check_order(car, reading);
    for (std::size_t serial = known.first_young; serial < car.reports().size(); ++serial) {
      const Report report = at_broker(car, serial);
      if (report.attempts == 0) continue;
      // A resend can be stored much later than the first attempt, which alone bounds the age.
      const bool is_old = report.first_sent_at + retention() <= world_.wall();
      if (is_old && serial == known.first_young && !present.contains(serial)) ++known.first_young;
      if (known.gone.contains(serial)) continue;
      const std::size_t unseen = report.attempts - (present.contains(serial) ? 1u : 0u);
      sizes.possible += unseen * (report_bytes_max + hidden_bytes());
      const bool was_stored =
          known.present.contains(serial) ||
          (report.answered_at < reading.asked_at && report.answer == Report::Answer::acknowledged);
      if (!was_stored || is_old || present.contains(serial) || may_be_removed(car, serial))
        continue;
      known.gone.insert(serial);
      sizes.deleted = name_of(car, serial);
    }
    known.gone.erase(known.gone.begin(), known.gone.lower_bound(known.first_young));
    known.present = std::move(present);
  }

  // Returns true if an erasure or a restore may have removed the report.
  bool may_be_removed(const Car& car, std::size_t serial) const {
    const Report report = at_broker(car, serial);
    const WallMillis stored_by = world_.events.stored_by(car, serial);
    return world_.events.may_be_erased(car, serial, stored_by) ||
           std::ranges::any_of(world_.events.restores, [&](const DataEvents::Restore& each) {
             return stored_by >= each.backup_at && report.first_sent_at <= each.restored_at;
           });
  }

  // A trim leaves 90% of the limit, less one record. Each node of a cluster can keep at least an
  // equal part of the limit; see streams.md, "Retention".
  void check_size_deletion(const Sizes& sizes) {
    if (sizes.deleted.empty() || world_.has("short-disk")) return;  // See SinkCheck for that.
    const std::uint64_t limit = stream().retention_bytes;
    if (limit == 0) return world_.fail(sizes.deleted + " is deleted before its age");
    world_.count("deletions by size");
    if (restores_ != world_.events.restores.size()) return;  // The backup had other records.
    const std::uint64_t kept_min = limit / world_.servers().size() * 9 / 10;
    if (sizes.possible + report_bytes_max + hidden_bytes() >= kept_min) return;
    world_.fail(sizes.deleted + " is deleted, although at most " + std::to_string(sizes.possible) +
                " of " + std::to_string(limit) + " bytes were left");
  }

  // Store time may stand still during a fault, so a record's age counts from the last one.
  std::string find_overdue(const StreamReading& reading, const Sizes& sizes) const {
    const std::uint64_t limit = stream().retention_bytes * (world_.is_cluster() ? 2 : 1);
    if (faults_.last() >= reading.asked_at) return {};
    if (limit != 0 && sizes.shown > limit)
      return "the stream stays at " + std::to_string(sizes.shown) + " bytes, above its limit";
    if (world_.has("waits-for-sink") && !is_last_) return {};  // The sink has caught up by then.
    const WallMillis lag = std::max(minute_ms, retention() / 2'048) + 1'000;
    for (const ReadRecord& each : reading.records) {
      if (each.car == nullptr) continue;
      const WallMillis stored_by = world_.has("wrong-clock")
                                       ? world_.events.stored_by(*each.car, each.serial)
                                       : each.received_at;
      if (stored_by == no_event) continue;
      if (std::max(stored_by, faults_.last()) + retention() + lag < reading.asked_at)
        return name_of(*each.car, each.serial) + " stays beyond its retention";
    }
    return {};
  }

  Report at_broker(const Car& car, std::size_t serial) const {
    return world_.events.at_broker(car, serial);
  }
  static std::string name_of(const Car& car, std::size_t serial) {
    return car.id + "'s report " + std::to_string(serial);
  }

  World& world_;
  Rng rng_;
  FaultTimes faults_;
  Grace grace_;
  std::map<Bytes, CarRecords> cars_;
  WallMillis read_at_ = 0;
  WallMillis passed_at_ = 0;                 // The start of the last read that had no finding.
  std::size_t erasures_ = 0, restores_ = 0;  // Those that a read has followed.
  bool is_reading_ = false, is_last_ = false, is_over_ = false;
};

}  // namespace

std::unique_ptr<Part> make_retention_check(World& world) {
  return std::make_unique<RetentionCheck>(world);
}

}  // namespace naru::test
