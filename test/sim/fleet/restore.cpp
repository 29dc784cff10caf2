// test/sim/fleet/restore.cpp
//
// The feature `restore`: an operator takes a backup, and restores it hours or days later, sometimes
// twice. Reads of the telemetry stream check that it holds what was acknowledged before it
// (backup.md), and that no offset or sequence is used twice (streams.md, "After data
// loss"). The part `commands` checks that no held command reaches its device.
#include "test/sim/fleet/parts.hpp"
#include "test/sim/fleet/sim_backup.hpp"
#include "test/sim/fleet/stream_reading.hpp"

namespace naru::test {
namespace {

class Restores final : public Part {
 public:
  explicit Restores(World& world) : world_(world), rng_(world.rng_for("restore")) { plan_backup(); }

  void step() override {
    if (is_joining_) is_joining_ = !step_joins(world_, rng_);
    if (world_.wall() < due_) return;
    if (phase_ == Phase::back_up) return back_up();
    due_ = no_event;
    read_stream(world_, telemetry_stream,
                [this](const StreamReading& reading) { on_reading(reading); });
  }

  // A cluster needs monotonic time to write its newest rows, and to refill its new nodes.
  bool is_busy() const override {
    return world_.now() < busy_until_ && (is_joining_ || world_.wall() >= due_);
  }
  WallMillis next_event() const override { return due_; }

  void on_start(Server& server) override {
    if (is_joining_ && !server.is_edge) busy_until_ = world_.now() + Seconds{60};
  }

  std::string unsettled() const override {
    return phase_ == Phase::check_restored ? " the check of a restore" : "";
  }

 private:
  enum class Phase : std::uint8_t { back_up, restore, check_restored, check_new_records };
  // Tells two records apart, even if they carry the same report.
  using Identity = std::pair<Bytes, WallMillis>;

  void plan(Phase phase, WallMillis pause) {
    phase_ = phase;
    due_ = world_.wall() + pause;
  }
  void plan_backup() {
    const auto length = static_cast<WallMillis>(world_.length().count());
    plan(Phase::back_up, rng_.below(std::min(length * 2 / 3, 60 * day_ms)));
  }
  void plan_restore() {
    plan(Phase::restore, hour_ms + rng_.below(rng_.chance(0.2) ? 5 * day_ms : 30 * hour_ms));
  }

  void back_up() {
    if (world_.is_calm()) return void(due_ = no_event);
    if (!std::exchange(is_backing_up_, true)) busy_until_ = world_.now() + Seconds{3};
    // A restore takes the error of the backup's clock for downtime.
    if (!is_joining_ && world_.servers().front()->machine.is_clock_synchronized)
      backup_ = SimBackup::take(world_, rng_);
    if (!backup_ && world_.now() < busy_until_) return;
    is_backing_up_ = false;
    if (!backup_) return plan(Phase::back_up, hour_ms);
    world_.trace("a backup is taken");
    plan_restore();
  }

  void restore() {
    if (world_.is_calm()) return;
    // Offsets jump to a number that is taken from the clock, so the operator checks it first. A
    // machine whose disk is full can lose NTP's correction when it stops; see wrong_clock.cpp.
    const Server& first = *world_.servers().front();
    if (is_joining_ || !first.machine.is_clock_synchronized ||
        (world_.has("wrong-clock") && first.is_disk_full()))
      return plan(Phase::restore, hour_ms);
    const WallMillis downtime = rng_.below(rng_.chance(0.5) ? 3 * hour_ms : minute_ms);
    backup_->restore(Millis{downtime}, rng_);
    is_joining_ = world_.is_cluster();
    retry_pause_ = 1'000;
    plan(Phase::check_restored, downtime + rng_.below(minute_ms));
  }

  void on_reading(const StreamReading& reading) {
    check_numbers(reading);
    if (phase_ == Phase::restore) return restore();
    if (phase_ == Phase::check_restored) {
      retry_pause_ = std::min(retry_pause_ * 4, hour_ms);
      if (!reading.is_complete) return plan(Phase::check_restored, retry_pause_);
      for (const auto& car : world_.cars()) check_reports(*car, reading);
      return plan(Phase::check_new_records, rng_.below(day_ms));
    }
    if (rng_.chance(0.35)) return plan_restore();
    backup_.reset();
    plan_backup();
  }

  void check_numbers(const StreamReading& reading) {
    for (const ReadRecord& each : reading.records) {
      const Identity identity{each.payload, each.received_at};
      if (by_offset_.try_emplace({each.lane, each.offset}, identity).first->second != identity)
        world_.fail("offset " + std::to_string(each.offset) + " of lane " +
                    std::to_string(each.lane) + " is used twice");
      if (by_sequence_.try_emplace({each.key, each.sequence}, identity).first->second != identity)
        world_.fail(each.key + "'s sequence " + std::to_string(each.sequence) + " is used twice");
    }
  }

  void check_reports(const Car& car, const StreamReading& reading) {
    const broker::StreamConfig& stream = *std::ranges::find(
        world_.servers().front()->streams, telemetry_stream, &broker::StreamConfig::name);
    if (stream.retention_bytes != 0) return;  // It can delete a record of any age.
    std::set<std::size_t> present;
    for (const ReadRecord& each : reading.records) {
      if (each.car == &car) present.insert(each.serial);
    }
    for (std::size_t serial = 0; serial < car.reports().size(); ++serial) {
      const Report report = world_.events.at_broker(car, serial);
      const bool is_kept =
          report.first_sent_at + static_cast<WallMillis>(stream.retention.count()) > world_.wall();
      const bool is_in_backup = report.answer == Report::Answer::acknowledged &&
                                report.answered_at < backup_->taken_at() && !was_undone(report);
      if (!is_kept || !is_in_backup || world_.events.may_be_erased(car, serial)) continue;
      world_.count("reports found after a restore");
      if (!present.contains(serial))
        world_.fail(car.id + "'s report " + std::to_string(serial) + " is not in the backup");
    }
  }

  bool was_undone(const Report& report) const {
    return std::ranges::any_of(world_.events.restores, [&](const DataEvents::Restore& each) {
      return report.answered_at >= each.backup_at && report.first_sent_at <= each.restored_at;
    });
  }

  World& world_;
  Rng rng_;
  Phase phase_ = Phase::back_up;
  WallMillis due_ = no_event;  // Of the phase. No event while a read is pending, or after calm().
  WallMillis retry_pause_ = 0;
  Instant busy_until_;
  bool is_backing_up_ = false;  // Set while a backup waits for its moment.
  bool is_joining_ = false;     // Set from the restore of a cluster until it has all its replicas.
  std::unique_ptr<SimBackup> backup_;
  std::map<std::pair<std::uint16_t, std::uint64_t>, Identity> by_offset_;
  std::map<std::pair<Bytes, std::uint64_t>, Identity> by_sequence_;
};

}  // namespace

std::unique_ptr<Part> make_restores(World& world) {
  return world.chooses("restore", 0.25) ? std::make_unique<Restores>(world) : nullptr;
}

}  // namespace naru::test
