#include "broker/sink/link/sink_link.hpp"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include "storage/base/byte_reader.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_scan.hpp"

namespace naru::broker {

namespace asio = boost::asio;

namespace {
constexpr Seconds stop_limit{1};
constexpr Seconds beat_every{1};
constexpr Seconds hangs_after{5};
constexpr Millis outdated_burial_wait{100};  // For the erasure to commit.
}  // namespace

SinkLink::SinkLink(SinkHost& host, Plan plan, Rng rng)
    : host_(host),
      plan_(std::move(plan)),
      core_(plan_.settings, rng),
      letters_("sink_dead_letter", "sink", plan_.identity.name) {
  shared_.facts.name = plan_.identity.name;
  shared_.facts.kind = plan_.kind;
  shared_.facts.stream = plan_.identity.stream;
  shared_.facts.target = plan_.target;
  if (plan_.make_former) make_fence(rng.fork());
}

void SinkLink::make_fence(Rng rng) {
  const auto commit = [this](std::vector<SinkClaim> claims, std::function<void()> then) {
    host_.commit_claims(plan_.identity, std::move(claims),
                        [this, then = std::move(then)](bool) { asio::post(context_, then); });
  };
  const auto warn = [this](BytesView why) {
    log(Severity::warning, "sink_fence_failed", {{"sink", plan_.identity.name}, {"why", why}});
  };
  fence_.emplace(context_, plan_.node,
                 WriterFence::Calls{plan_.make_former, commit, [this] { wake(); }, warn}, rng);
}

void SinkLink::on_target_ready(const std::vector<SinkPlace>& held) {
  if (fence_ && fence_->on_own_marks(held)) core_.on_claims_lost();
  core_.on_ready(held, host_.now());
}

void SinkLink::on_target_damaged(BytesView damage) {
  if (loss_lines_.ask(damage, host_.now()).pass)
    log(Severity::error, "sink_lost", {{"sink", plan_.identity.name}, {"why", damage}});
  const std::lock_guard lock{shared_.mutex};
  if (shared_.facts.damage.empty()) shared_.facts.damage = damage;
}

void SinkLink::start() {
  core_.begin(plan_.paused, host_.now());
  logged_.state = core_.state();
  keep_facts();
  beat_ = host_.now();
  thread_ = std::thread([this] {
    const auto work = asio::make_work_guard(context_);
    asio::post(context_, [this] {
      beat();
      turn();
    });
    context_.run();
    log_loss(true);
    target_.reset();
    fence_.reset();
    ended_.set_value();
  });
  pthread_setname_np(thread_.native_handle(),
                     ("sink-" + plan_.identity.name).substr(0, 15).c_str());
}

void SinkLink::check_suspension(Instant now) {
  const Duration gap = now - beat_.load();
  if (gap <= 2 * beat_every) return;
  beat_ = now;
  core_.on_suspended(gap, now);
}

void SinkLink::beat() {
  const Instant now = host_.now();
  check_suspension(now);
  beat_ = now;
  log_loss(false);
  beat_timer_.expires_after(beat_every);
  beat_timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error) beat();
  });
}

void SinkLink::begin_stop() {
  asio::post(context_, [this] {
    if (std::exchange(stopping_, true)) return;
    stop_timer_.expires_after(stop_limit);
    stop_timer_.async_wait([this](const boost::system::error_code&) { context_.stop(); });
    core_.set_paused(true, host_.now());
    turn();
  });
}

void SinkLink::end_if_at_rest() {
  if (stopping_ && core_.is_at_rest()) context_.stop();
}

bool SinkLink::stop() {
  if (!thread_.joinable()) return true;
  begin_stop();
  const bool has_ended =
      ended_.get_future().wait_for(Seconds{2 * stop_limit}) == std::future_status::ready;
  has_ended ? thread_.join() : thread_.detach();
  return has_ended;
}

void SinkLink::wake() {
  if (shared_.is_awake.exchange(true)) return;
  asio::post(context_, [this] {
    shared_.is_awake = false;
    core_.on_news();
    turn();
  });
}

void SinkLink::set_paused(bool paused) {
  asio::post(context_, [this, paused] {
    core_.set_paused(paused, host_.now());
    turn();
  });
}

// ---- what the core asks for --------------------------------------------------------------------

void SinkLink::turn() {
  bool is_reading_ahead = false;
  while (auto action = next_action()) {
    const auto* const read = std::get_if<SinkCore::Read>(&*action);
    is_reading_ahead = read != nullptr && !read_ahead(read->lane);
    if (is_reading_ahead) break;
    std::visit([this](auto& each) { perform(each); }, *action);
  }
  if (target_ && core_.wants_flush()) target_->flush();
  if (!stopping_) tell_state();
  keep_facts();
  arm_timer(is_reading_ahead ? host_.now() : core_.next_deadline());
  end_if_at_rest();
}

// Each commit wakes the sink, so the check follows an erasure at once, also while the sink is
// paused. Only an affected target is dropped, because that repeats its other records.
std::optional<SinkCore::Action> SinkLink::next_action() {
  const std::uint64_t serial = host_.erasure_serial();
  if (std::exchange(erasures_checked_, serial) != serial && holds_erased_record())
    core_.on_erased();
  const Instant now = host_.now();
  check_suspension(now);
  return core_.next(now);
}

// A record that retention has deleted counts too: nothing shows whether the erasure covers it.
bool SinkLink::holds_erased_record() const {
  for (const auto& [lane, feed] : core_.feeds()) {
    const std::vector<std::uint64_t> pending = feed.pending();
    std::size_t stored = 0;
    const auto count = [&](std::uint64_t offset, const storage::StreamRow&) {
      if (std::ranges::binary_search(pending, offset)) ++stored;
    };
    for (std::uint64_t next = feed.done(); next < feed.next();) {
      const auto reached = storage::scan_stream_step(
          host_.store(), {lane, plan_.identity.stream, next}, feed.next(), count);
      if (!reached) return true;
      next = *reached;
    }
    if (stored != pending.size()) return true;
  }
  return false;
}

bool SinkLink::read_ahead(LaneId lane) {
  const Result<bool> is_done = filter_.read_ahead(host_.store(), lane);
  if (!is_done) core_.on_failed("the store cannot be read", host_.now());
  return is_done && *is_done;
}

void SinkLink::perform(SinkCore::Look) {
  host_.look_at_lanes(plan_.identity, [this](std::vector<SinkLane> lanes) {
    asio::post(context_, [this, lanes = std::move(lanes)]() mutable {
      zones_ = {host_.rules(), plan_.identity.stream};
      filter_.on_lanes(lanes);
      if (fence_) fence_->screen(lanes);
      core_.on_looked(lanes, host_.now());
      if (target_) {
        for (const SinkLane& lane : lanes) pass_samples(lane);
        target_->on_lanes(lanes);
      }
      turn();
    });
  });
}

void SinkLink::pass_samples(const SinkLane& lane) {
  constexpr std::uint64_t records_max = 4;
  constexpr std::size_t bytes_max = std::size_t{32} << 10;
  if (!target_->wants_samples(lane.lane)) return;
  const std::uint64_t end = start_of(lane);
  if (end <= lane.first) return;
  const std::uint64_t from = end - std::min(records_max, end - lane.first);
  std::size_t bytes = 0;
  const auto pass = [&](std::uint64_t offset, const storage::StreamRow& row) {
    for (const SinkRecord& each : plan_.records.of(row, zones_)) {
      bytes += each.message->encoded().size();
      if (bytes <= bytes_max) target_->on_sample({lane.lane, offset}, each);
    }
  };
  // The next Read reports a store that cannot be read.
  (void)storage::scan_stream_step(host_.store(), {lane.lane, plan_.identity.stream, from}, end,
                                  pass);
}

void SinkLink::perform(const SinkCore::Open& open) {
  if (fence_) fence_->on_target_opened();
  target_ = plan_.make_target(context_, *this, open.batches);
}

void SinkLink::perform(const SinkCore::Read& read) {
  const BytesView stream = plan_.identity.stream;
  const auto at =
      host_.store().scan(storage::Family::stream, storage::stream_key(read.lane, stream, read.from),
                         storage::stream_key(read.lane, stream, read.end));
  for (auto left = plan_.settings.turn_records; at->valid() && left != 0; at->next(), --left) {
    const BytesView key = at->key();
    ByteReader number{key.substr(key.size() - std::min<std::size_t>(key.size(), 8))};
    const SinkPlace place{read.lane, number.u64(), core_.rewind_of(read)};
    storage::StreamRow row;
    std::vector<SinkRecord> records;
    if (storage::decode_row(at->value(), row) && filter_.should_send(place, row)) {
      records = plan_.records.of(row, zones_);
      filter_.select_parts(place, row, records);
    }
    if (!core_.take(place, parcel_of(records), host_.now())) break;
    for (SinkRecord& each : records) {
      each.run = core_.feeds().at(place.lane).run_of(place.offset);
      target_->send({place.lane, place.offset, place.rewind, each.part}, each);
    }
  }
  if (!at->status()) return core_.on_failed("the store cannot be read", host_.now());
  core_.on_read(read, !at->valid());
}

void SinkLink::perform(SinkCore::Commit& commit) {
  const auto told = [this, offsets = commit.offsets](bool ok) {
    asio::post(context_, [this, offsets, ok] {
      core_.on_committed(offsets, ok, host_.now());
      turn();
    });
  };
  if (fence_) return host_.commit_claims(plan_.identity, fence_->claims_for(commit.offsets), told);
  host_.commit_offsets(plan_.identity, std::move(commit.offsets), told);
}

void SinkLink::perform(const SinkCore::Bury& bury) {
  const SinkPlace place = bury.place;
  const std::uint64_t read_at = host_.erasure_serial();
  const auto stored =
      host_.store().get(storage::Family::stream,
                        storage::stream_key(place.lane, plan_.identity.stream, place.offset));
  storage::StreamRow row;
  // Retention may have ended meanwhile.
  if (!stored || !*stored || !storage::decode_row(**stored, row)) {
    return core_.on_buried(place, stored.has_value(), host_.now());
  }
  host_.bury(plan_.identity, row, read_at, bury,
             [this, bury, key = row.key](SinkHost::Burial outcome) {
               asio::post(context_, [this, bury, key, outcome] { on_burial(bury, key, outcome); });
             });
}

void SinkLink::on_burial(const SinkCore::Bury& bury, BytesView key, SinkHost::Burial outcome) {
  if (outcome != SinkHost::Burial::outdated) {
    letters_.add(key, bury.text, host_.now());
    core_.on_buried(bury.place, outcome == SinkHost::Burial::stored, host_.now());
    return turn();
  }
  const auto retry = std::make_shared<asio::steady_timer>(context_, outdated_burial_wait);
  retry->async_wait([this, retry, bury](const boost::system::error_code&) {
    turn();  // This may drop the target, and the rejection with it.
    const auto feed = core_.feeds().find(bury.place.lane);
    if (feed == core_.feeds().end() || !feed->second.is_buried(bury.place.offset)) return;
    perform(bury);
    turn();
  });
}

// ---- what others see ---------------------------------------------------------------------------

// Each line has the records since the previous one.
void SinkLink::log_loss(bool is_last) {
  const std::uint64_t lost = core_.counters().lost;
  if (lost == logged_.lost || !(is_last || loss_lines_.ask("", host_.now()).pass)) return;
  log(Severity::error, "sink_lost",
      {{"sink", plan_.identity.name},
       {"records", lost - std::exchange(logged_.lost, lost)},
       {"why", "the records expired from the stream before they were delivered"}});
}

void SinkLink::tell_state() {
  log_loss(false);
  const SinkCore::State state = core_.state();
  if (state == std::exchange(logged_.state, state)) return;
  const bool is_stalled = state == SinkCore::State::stalled;
  log(is_stalled ? Severity::warning : Severity::notice, "sink_" + std::string{name(state)},
      {{"sink", plan_.identity.name},
       {"target", plan_.target},
       {"why", is_stalled ? BytesView{core_.last_error()} : BytesView{}}});
}

void SinkLink::keep_facts() {
  const std::lock_guard lock{shared_.mutex};
  shared_.facts.state = core_.state();
  shared_.state_since = core_.since();
  shared_.facts.last_error = core_.last_error();
  shared_.facts.lag = core_.lag();
  shared_.facts.counters = core_.counters();
  shared_.facts.lost_in_state = core_.lost_in_state();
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
    if (!error) turn();
  });
}

}  // namespace naru::broker
