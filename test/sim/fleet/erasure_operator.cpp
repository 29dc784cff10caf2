// test/sim/fleet/erasure_operator.cpp
//
// An operator erases a car, or a range of its time, every few days. A request that fails is
// repeated until it is confirmed, as erasure.md demands.
#include "test/sim/fleet/erasure_check.hpp"
#include "test/sim/fleet/parts.hpp"

namespace naru::test {
namespace {

class ErasureOperator final : public ErasureCheck {
 public:
  explicit ErasureOperator(World& world)
      : ErasureCheck(world), world_(world), rng_(world.rng_for("erasure")) {
    plan_next();
  }

  void step() override {
    ErasureCheck::step();
    if (world_.wall() < ask_at_) return;
    if (is_pending()) return ask();
    if (reports_ == 0) reports_ = car_->reports().size();
    if (!waits_for_report_ || car_->reports().size() != reports_) begin();
  }

  WallMillis next_event() const override {
    return std::min(ErasureCheck::next_event(), ask_at_ > world_.wall() ? ask_at_ : no_event);
  }
  void calm() override {
    if (!is_pending()) ask_at_ = no_event;
  }
  std::string unsettled() const override {
    return is_pending() ? " an erasure" : ErasureCheck::unsettled();
  }

 private:
  bool is_pending() const {
    return !world_.events.erasures.empty() && !world_.events.erasures.back().is_confirmed;
  }

  // Some erasures meet the scrub of the previous one, and some a report that is in flight.
  void plan_next() {
    const WallMillis longest = rng_.chance(0.2) ? minute_ms : 6 * day_ms;
    const WallMillis pause = 1 + rng_.below(longest * (world_.is_cluster() ? 3 : 1));
    ask_at_ = world_.is_calm() ? no_event : world_.wall() + pause;
    car_ = world_.cars()[rng_.below(world_.cars().size())].get();
    waits_for_report_ = rng_.chance(0.4);
    reports_ = 0;
  }

  // Returns a time at which the car has measured a recent report, or a time next to that.
  WallMillis some_recent_time() {
    const std::vector<Report>& reports = car_->reports();
    const std::size_t back = rng_.below(std::min<std::size_t>(reports.size(), 12));
    const WallMillis time = reports[reports.size() - 1 - back].measured_at;
    if (rng_.chance(0.2)) return world_.wall();
    const WallMillis reach = rng_.chance(0.5) ? 1 : minute_ms;
    return std::min(time - reach + rng_.below(2 * reach + 1), world_.wall());
  }

  // A range is in the broker's time, so with a wrong clock the checkers could not know its reports.
  void begin() {
    DataEvents::Erasure erasure{.car = car_, .asked_at = world_.wall()};
    erasure.has_wrong_clock = world_.has("wrong-clock");
    if (!erasure.has_wrong_clock && rng_.chance(0.75)) {
      erasure.from = some_recent_time();
      erasure.to = some_recent_time();
      if (erasure.from > erasure.to) std::swap(erasure.from, erasure.to);
    }
    world_.events.erasures.push_back(erasure);
    retry_pause_ = 500;
    ask();
  }

  void ask() {
    const DataEvents::Erasure& erasure = world_.events.erasures.back();
    const Bytes query = erasure.is_whole() ? "all=true"
                                           : "from=" + std::to_string(erasure.from) +
                                                 "&to=" + std::to_string(erasure.to);
    ask_at_ = no_event;
    world_.call(
        "DELETE", "/v1/devices/" + car_->id + '?' + query, {},
        [this, asked_at = world_.wall()](const Reply& reply) { on_reply(reply, asked_at); });
  }

  void on_reply(const Reply& reply, WallMillis asked_at) {
    if (reply.status == 0 || reply.status == 503) {
      world_.count("erasures repeated");
      retry_pause_ = std::min(4 * retry_pause_, hour_ms);
      ask_at_ = world_.wall() + retry_pause_;
      return;
    }
    if (reply.status != 200) return world_.fail("an erasure is refused: " + reply.body);
    DataEvents::Erasure& erasure = world_.events.erasures.back();
    world_.count(erasure.is_whole() ? "cars erased" : "ranges erased");
    erasure.ended_at = world_.wall();
    erasure.is_confirmed = true;
    on_confirmed(asked_at);
    plan_next();
  }

  World& world_;
  Rng rng_;
  const Car* car_ = nullptr;  // Of the pending or the next erasure.
  WallMillis ask_at_ = no_event, retry_pause_ = 0;
  bool waits_for_report_ = false;
  std::size_t reports_ = 0;  // Those that the car had at `ask_at_`; 0 before that time.
};

}  // namespace

std::unique_ptr<Part> make_erasure(World& world) {
  return world.chooses("erasure", 0.4) ? std::make_unique<ErasureOperator>(world) : nullptr;
}

}  // namespace naru::test
