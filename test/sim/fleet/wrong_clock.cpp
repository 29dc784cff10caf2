// test/sim/fleet/wrong_clock.cpp
//
// The fault `wrong-clock`: a single node loses power, and boots with a slow clock that is not
// synchronized. NTP corrects it later. The part checks clocks.md: the node doubts a clock that
// shows 1970, and store time never runs ahead of the true time, so a wrong clock expires nothing.
#include "test/sim/fleet/parts.hpp"

namespace naru::test {
namespace {

class WrongClock final : public Part {
 public:
  explicit WrongClock(World& world)
      : world_(world), server_(*world.servers().front()), rng_(world.rng_for("wrong clock")) {}

  void step() override {
    if (!server_.is_running()) return;
    if (is_unsaved() && server_.is_disk_full()) saved_at_ = world_.now() + save_time;
    if (server_.machine.is_clock_synchronized) {
      if (!world_.is_calm() && rng_.chance(0.001)) lose_power();
    } else if (world_.wall() >= ntp_at_) {
      reach_ntp();
    }
  }

  bool is_busy() const override {
    return (world_.now() < reboots_at_ || (is_unsaved() && !server_.is_disk_full())) &&
           server_.is_running();
  }
  WallMillis next_event() const override { return server_.node() != nullptr ? ntp_at_ : no_event; }

  void on_start(Server& server) override {
    if (&server != &server_) return;
    reboots_at_ = {};
    const bool is_doubted = server.node()->is_clock_doubted();
    if (is_doubted) world_.count("starts with a doubted clock");
    if (std::exchange(must_doubt_, false) && !is_doubted)
      world_.fail("the node trusts a clock that shows a time before its last run");
    const WallMillis true_lead = world_.wall() - server.api().store_now();
    if (first_lead_ == 0) first_lead_ = true_lead;
    if (true_lead + 1'000 < first_lead_) {
      world_.fail("store time is " + std::to_string((first_lead_ - true_lead) / 1'000) +
                  " s ahead of the time that has passed");
    }
  }

  // The machine keeps NTP's time over a stop only if the node has stored it. Otherwise the next
  // start would take the last run's slow clock for downtime; see clocks.md, "Downtime".
  void on_stop(Server& server) override {
    if (&server == &server_ && is_unsaved()) set_back(behind_, world_.wall() + minute_ms);
  }

  void calm() override {
    if (ntp_at_ != no_event) ntp_at_ = world_.wall();
  }

 private:
  static constexpr Seconds save_time{3};

  bool is_unsaved() const { return world_.now() < saved_at_; }

  // A machine without a clock battery boots with the time that it last saved, or in 1970.
  void lose_power() {
    const WallMillis downtime = rng_.below(rng_.chance(0.7) ? 2 * day_ms : minute_ms);
    const bool has_lost_time = rng_.chance(0.5);
    const WallMillis behind =
        has_lost_time ? world_.wall() + downtime - day_ms * 3 : downtime + rng_.below(hour_ms);
    must_doubt_ = has_lost_time && storage::read_time(server_.disk).value().wall > 365 * day_ms;
    world_.trace("the clock will be ", behind, " ms behind");
    server_.stop(Server::Stop::power_loss, Millis{downtime});
    set_back(behind,
             world_.wall() + downtime + rng_.below(rng_.chance(0.7) ? 12 * hour_ms : minute_ms));
    syncs_at_boot_ = has_lost_time && rng_.chance(0.4);
  }

  void set_back(WallMillis behind, WallMillis ntp_at) {
    server_.machine.is_clock_synchronized = false;
    server_.options.clock.wall_ahead = -static_cast<std::int64_t>(behind);
    behind_ = behind;
    ntp_at_ = ntp_at;
    saved_at_ = {};
  }

  // The node stores within a second that it no longer expects a synchronized clock. While it holds
  // commands, or within that second, the next start cannot tell a slow clock from downtime.
  void reach_ntp() {
    syncs_at_boot_ &= server_.node()->held_commands() == 0 && !server_.is_disk_full();
    if (syncs_at_boot_ && reboots_at_ == Instant{}) reboots_at_ = world_.now() + save_time;
    if (syncs_at_boot_ && world_.now() < reboots_at_) return;
    world_.trace("NTP sets the clock");
    if (syncs_at_boot_) {
      server_.stop(Server::Stop::power_loss, Millis{rng_.below(minute_ms)});
    } else {
      server_.node()->jump_clocks({}, 0);
      saved_at_ = world_.now() + save_time;
    }
    server_.machine.is_clock_synchronized = true;
    server_.options.clock.wall_ahead = 0;
    ntp_at_ = no_event;
    reboots_at_ = {};
  }

  World& world_;
  Server& server_;
  Rng rng_;
  WallMillis behind_ = 0, ntp_at_ = no_event;
  bool must_doubt_ = false;     // Set from a power loss until the next start.
  bool syncs_at_boot_ = false;  // The node never sees NTP: the machine's next boot does.
  Instant reboots_at_, saved_at_;
  WallMillis first_lead_ = 0;  // Of the true time over store time, at the first start.
};

}  // namespace

std::unique_ptr<Part> make_wrong_clock(World& world) {
  const bool is_chosen = !world.is_cluster() && world.chooses("wrong-clock", 0.3);
  return is_chosen ? std::make_unique<WrongClock>(world) : nullptr;
}

}  // namespace naru::test
