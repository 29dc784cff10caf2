#include "broker/sink/link/sink_link.hpp"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include "storage/base/log.hpp"

namespace naru::broker {

namespace asio = boost::asio;

namespace {
constexpr Seconds stop_limit{1};
constexpr Seconds hangs_after{5};
}  // namespace

SinkLink::SinkLink(SinkHost& host, Plan plan, Rng rng)
    : host_(host),
      plan_(std::move(plan)),
      driver_(host, *this, plan_, rng),
      letters_("sink_dead_letter", "sink", plan_.identity.name) {
  shared_.facts = facts_of(plan_);
}

void SinkLink::on_fence_failed(BytesView why) {
  log(Severity::warning, "sink_fence_failed", {{"sink", plan_.identity.name}, {"why", why}});
}

void SinkLink::on_damage(BytesView damage) {
  if (loss_lines_.ask(damage, host_.now()).pass)
    log(Severity::error, "sink_lost", {{"sink", plan_.identity.name}, {"why", damage}});
  const std::lock_guard lock{shared_.mutex};
  if (shared_.facts.damage.empty()) shared_.facts.damage = damage;
}

void SinkLink::start() {
  driver_.begin();
  logged_.state = driver_.core().state();
  keep_facts();
  thread_ = std::thread([this] {
    const auto work = asio::make_work_guard(context_);
    asio::post(context_, [this] {
      beat();
      driver_.turn();
    });
    context_.run();
    log_loss(true);
    driver_.close();
    ended_.set_value();
  });
  pthread_setname_np(thread_.native_handle(),
                     ("sink-" + plan_.identity.name).substr(0, 15).c_str());
}

void SinkLink::beat() {
  driver_.beat();
  log_loss(false);
  beat_timer_.expires_after(SinkDriver::beat_every);
  beat_timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error) beat();
  });
}

void SinkLink::begin_stop() {
  asio::post(context_, [this] {
    if (std::exchange(stopping_, true)) return;
    stop_timer_.expires_after(stop_limit);
    stop_timer_.async_wait([this](const boost::system::error_code&) { context_.stop(); });
    driver_.set_paused(true);
  });
}

void SinkLink::end_if_at_rest() {
  if (stopping_ && driver_.core().is_at_rest()) context_.stop();
}

bool SinkLink::stop() {
  if (!thread_.joinable()) return true;
  begin_stop();
  const bool has_ended =
      ended_.get_future().wait_for(Seconds{2 * stop_limit}) == std::future_status::ready;
  has_ended ? thread_.join() : thread_.detach();
  return has_ended;
}

std::optional<std::vector<SinkLane>> SinkLink::lanes_at_rest() const {
  const SinkCore& core = driver_.core();
  if (!core.is_at_rest() || core.lag().lanes == 0) return std::nullopt;
  std::vector<SinkLane> lanes;
  for (const auto& [lane, feed] : core.feeds())
    lanes.push_back({.lane = lane, .next = feed.to_commit(), .rewind = feed.rewind()});
  return lanes;
}

void SinkLink::wake() {
  if (shared_.is_awake.exchange(true)) return;
  asio::post(context_, [this] {
    shared_.is_awake = false;
    driver_.on_news();
  });
}

void SinkLink::set_paused(bool paused) {
  asio::post(context_, [this, paused] { driver_.set_paused(paused); });
}

void SinkLink::post(std::function<void()> work) { asio::post(context_, std::move(work)); }

void SinkLink::post_after(Duration delay, std::function<void()> work) {
  const auto timer = std::make_shared<asio::steady_timer>(context_, delay);
  timer->async_wait([timer, work = std::move(work)](const boost::system::error_code&) { work(); });
}

void SinkLink::on_turn_end(Instant next) {
  if (!stopping_) tell_state();
  keep_facts();
  arm_timer(next);
  end_if_at_rest();
}

// ---- what others see ---------------------------------------------------------------------------

// Each line has the records since the previous one.
void SinkLink::log_loss(bool is_last) {
  const std::uint64_t lost = driver_.core().counters().lost;
  if (lost == logged_.lost || !(is_last || loss_lines_.ask("", host_.now()).pass)) return;
  log(Severity::error, "sink_lost",
      {{"sink", plan_.identity.name},
       {"records", lost - std::exchange(logged_.lost, lost)},
       {"why", "the records expired from the stream before they were delivered"}});
}

void SinkLink::tell_state() {
  log_loss(false);
  const SinkCore::State state = driver_.core().state();
  if (state == std::exchange(logged_.state, state)) return;
  const bool is_stalled = state == SinkCore::State::stalled;
  log(is_stalled ? Severity::warning : Severity::notice, "sink_" + std::string{name(state)},
      {{"sink", plan_.identity.name},
       {"target", plan_.target},
       {"why", is_stalled ? BytesView{driver_.core().last_error()} : BytesView{}}});
}

void SinkLink::keep_facts() {
  const std::lock_guard lock{shared_.mutex};
  driver_.update_facts(shared_.facts);
  shared_.state_since = driver_.core().since();
}

SinkFacts SinkLink::facts() const {
  const std::lock_guard lock{shared_.mutex};
  SinkFacts facts = shared_.facts;
  const Instant now = host_.now(), beat = beat_;
  Instant since = shared_.state_since;
  if (now - beat > hangs_after) {  // A file system that is away does that.
    facts.state = SinkCore::State::stalled;
    facts.last_error = "the target is hung";
    since = beat;
  }
  facts.since = std::chrono::duration_cast<Seconds>(now - since);
  return facts;
}

void SinkLink::arm_timer(Instant at) {
  if (at == Instant::never()) return;
  timer_.expires_after(std::max(Duration{0}, at - host_.now()));
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error) driver_.turn();
  });
}

}  // namespace naru::broker
