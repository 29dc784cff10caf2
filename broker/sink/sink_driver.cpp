#include "broker/sink/sink_driver.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "storage/base/byte_reader.hpp"
#include "storage/base/check.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_scan.hpp"

namespace naru::broker {

namespace {
constexpr Millis outdated_burial_wait{100};         // For the erasure to commit.
constexpr Duration first_commit_wait = Seconds{1};  // When the store had no room.

// A binary search. A record that cannot be read counts as new, so that it is not skipped.
std::uint64_t first_offset_since(const storage::KvStore& store, BytesView stream,
                                 const SinkLane& lane, WallMillis since) {
  const auto is_older = [&](std::uint64_t offset) {
    const auto at =
        store.scan(storage::Family::stream, storage::stream_key(lane.lane, stream, offset),
                   storage::stream_key(lane.lane, stream, lane.end));
    storage::StreamRow row;
    storage::MessageView message;
    return at->valid() && storage::decode_row(at->value(), row) && row.message &&
           storage::decode_message(*row.message, message) && message.stamp.received_at < since;
  };
  const auto offsets = std::views::iota(lane.first, lane.end);
  const auto first_new = std::ranges::partition_point(offsets, is_older);
  return first_new == offsets.end() ? lane.end : *first_new;
}
}  // namespace

SinkFacts facts_of(const SinkPlan& plan) {
  SinkFacts facts;
  facts.name = plan.identity.name;
  facts.kind = plan.kind;
  facts.stream = plan.identity.stream;
  facts.target = plan.target;
  return facts;
}

SinkDriver::SinkDriver(SinkHost& host, SinkLoop& loop, const SinkPlan& plan, Rng rng)
    : host_(host), loop_(loop), plan_(plan), core_(plan.settings, rng) {
  if (plan_.fenced_writer) make_fence(*plan_.fenced_writer, rng.fork());
}

void SinkDriver::make_fence(std::uint64_t node, Rng rng) {
  const auto commit = [this](std::vector<SinkClaim> claims, std::function<void()> then) {
    host_.commit_claims(plan_.identity, std::move(claims),
                        [this, then = std::move(then)](bool) { loop_.post(then); });
  };
  const auto warn = [this](BytesView why) {
    loop_.on_fence_failed(why);
    core_.on_claim_failed(why);
  };
  fence_.emplace(loop_, node, commit, warn, rng);
}

void SinkDriver::begin() {
  core_.begin(plan_.paused, host_.now());
  beat_ = host_.now();
  loop_.on_beat(beat_);
}

void SinkDriver::close() {
  target_.reset();
  fence_.reset();
}

void SinkDriver::on_target_ready(const std::vector<SinkPlace>& held) {
  if (fence_ && fence_->on_own_marks(held)) core_.on_claims_lost();
  if (plan_.planted == SinkFault::ignore_target_position) return core_.on_ready({}, host_.now());
  core_.on_ready(held, host_.now());
}

void SinkDriver::check_suspension(Instant now) {
  const Duration gap = now - beat_;
  if (gap <= 2 * beat_every) return;
  beat_ = now;
  loop_.on_beat(now);
  core_.on_suspended(gap, now);
}

void SinkDriver::beat() {
  const Instant now = host_.now();
  check_suspension(now);
  beat_ = now;
  loop_.on_beat(now);
}

void SinkDriver::on_news() {
  core_.on_news();
  turn();
}

void SinkDriver::set_paused(bool paused) {
  core_.set_paused(paused, host_.now());
  turn();
}

void SinkDriver::update_facts(SinkFacts& facts) const {
  facts.state = core_.state();
  if (plan_.planted == SinkFault::hide_stall && facts.state == SinkCore::State::stalled)
    facts.state = SinkCore::State::delivering;
  facts.last_error = core_.last_error();
  facts.lag = core_.lag();
  facts.counters = core_.counters();
  facts.lost_in_state = core_.lost_in_state();
}

// ---- what the core asks for --------------------------------------------------------------------

void SinkDriver::turn() {
  bool is_reading_ahead = false;
  while (auto action = next_action()) {
    const auto* const read = std::get_if<SinkCore::Read>(&*action);
    is_reading_ahead = read != nullptr && !read_ahead(read->lane);
    if (is_reading_ahead) break;
    std::visit([this](auto& each) { perform(each); }, *action);
  }
  if (target_ && core_.wants_flush()) target_->flush();
  loop_.on_turn_end(is_reading_ahead ? host_.now() : core_.next_deadline());
}

// Each commit wakes the sink, so the check follows an erasure at once, also while the sink is
// paused. Only an affected target is dropped, because that repeats its other records.
std::optional<SinkCore::Action> SinkDriver::next_action() {
  const std::uint64_t serial = host_.erasure_serial();
  if (std::exchange(erasures_checked_, serial) != serial && holds_erased_record())
    core_.on_erased();
  const Instant now = host_.now();
  check_suspension(now);
  return core_.next(now);
}

// A record that retention has deleted counts too: nothing shows whether the erasure covers it.
bool SinkDriver::holds_erased_record() const {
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

bool SinkDriver::read_ahead(LaneId lane) {
  const Result<bool> is_done = filter_.read_ahead(host_.store(), lane);
  if (!is_done) core_.on_failed("the store cannot be read", host_.now());
  return is_done && *is_done;
}

void SinkDriver::perform(SinkCore::Look) {
  host_.look_at_lanes(plan_.identity, [this](std::vector<SinkLane> lanes) {
    loop_.post([this, lanes = std::move(lanes)]() mutable {
      if (commit_first_offsets(lanes)) return;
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

// An empty lane gets an offset too, or a restart would skip the records that it has got since.
bool SinkDriver::commit_first_offsets(const std::vector<SinkLane>& lanes) {
  if (!plan_.skips_before) return false;
  std::vector<SinkPlace> offsets;
  for (const SinkLane& lane : lanes) {
    if (lane.next != 0) continue;
    offsets.push_back({lane.lane, first_offset_since(host_.store(), plan_.identity.stream, lane,
                                                     *plan_.skips_before)});
  }
  if (offsets.empty()) return false;
  host_.commit_offsets(plan_.identity, std::move(offsets), [this](bool ok) {
    loop_.post([this, ok] {
      loop_.post_after(ok ? Duration{0} : first_commit_wait, [this] { perform(SinkCore::Look{}); });
    });
  });
  return true;
}

void SinkDriver::pass_samples(const SinkLane& lane) {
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

void SinkDriver::perform(const SinkCore::Open& open) {
  NARU_INVARIANT(target_ == nullptr);  // Two targets could reorder the records of a key.
  if (fence_) fence_->on_target_opened();
  target_ = loop_.make_target(*this, open.batches);
}

void SinkDriver::perform(const SinkCore::Read& read) {
  NARU_CHECK(target_ != nullptr);
  NARU_INVARIANT(read.from < read.end && read.from == core_.feeds().at(read.lane).next());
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

void SinkDriver::perform(SinkCore::Commit& commit) {
  NARU_INVARIANT(!commit.offsets.empty());
  const auto told = [this, offsets = commit.offsets](bool ok) {
    loop_.post([this, offsets, ok] {
      core_.on_committed(offsets, ok, host_.now());
      turn();
    });
  };
  if (fence_) return host_.commit_claims(plan_.identity, fence_->claims_for(commit.offsets), told);
  host_.commit_offsets(plan_.identity, std::move(commit.offsets), told);
}

void SinkDriver::perform(const SinkCore::Bury& bury) {
  const SinkPlace place = bury.place;
  const std::uint64_t read_at = host_.erasure_serial();
  const auto stored =
      host_.store().get(storage::Family::stream,
                        storage::stream_key(place.lane, plan_.identity.stream, place.offset));
  // Retention has deleted the record, so it cannot become a dead letter. The core counts it as lost
  // once it is no longer in flight.
  if (stored && !*stored) return core_.on_erased();
  storage::StreamRow row;
  if (!stored || !storage::decode_row(stored->value_or(""), row))
    return core_.on_buried(place, stored.has_value(), host_.now());
  host_.bury(plan_.identity, row, read_at, bury,
             [this, bury, key = row.key](SinkHost::Burial outcome) {
               loop_.post([this, bury, key, outcome] { on_burial(bury, key, outcome); });
             });
}

void SinkDriver::on_burial(const SinkCore::Bury& bury, BytesView key, SinkHost::Burial outcome) {
  if (outcome != SinkHost::Burial::outdated) {
    loop_.on_dead_letter(key, bury.text);
    core_.on_buried(bury.place, outcome == SinkHost::Burial::stored, host_.now());
    return turn();
  }
  loop_.post_after(outdated_burial_wait, [this, bury] {
    turn();  // This may drop the target, and the rejection with it.
    const auto feed = core_.feeds().find(bury.place.lane);
    if (feed == core_.feeds().end() || !feed->second.is_buried(bury.place.offset)) return;
    perform(bury);
    turn();
  });
}

}  // namespace naru::broker
