// broker/fleet/distance/distance_meter.cpp
#include "broker/fleet/distance/distance_meter.hpp"

#include <cmath>

#include "broker/fleet/device/signal_spread.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

constexpr WallMillis parked_pause_max = 65 * 60'000;  // Parked cars report hourly, or more often.
// How far a vehicle gets from its parking place before its first report.
constexpr std::int64_t departure_mm_max = 1'000'000;

bool has_fix(const TripSample& sample) {
  return sample.position && sample.position_at == sample.at;
}

bool has_reading(const TripSample& sample) {
  return sample.odometer_mm && sample.odometer_at == sample.at;
}

}  // namespace

DistanceMeter::DistanceMeter(const DistanceQuery& query, Progress progress)
    : query_(query),
      progress_(progress),
      drives_(query),
      odometer_(query.range.from, query.range.to),
      fixes_(query.range.from, query.range.to) {}

Motion DistanceMeter::follow_motion(const TripSample& sample) {
  constexpr double pace_max = 1e6;
  const Motion previous = last_.value_or(Motion{sample.at});
  extend_trip(line_, sample, false);
  Motion motion = previous;
  motion.at = sample.at;
  motion.fixes_mm = static_cast<std::int64_t>(line_.distance_mm);
  if (sample.speed.is_number() && std::isfinite(sample.speed.number())) {
    motion.pace = sample.is_at_rest() ? 0 : std::min(std::abs(sample.speed.number()), pace_max);
  } else {
    const bool moves =
        has_fix(sample) ? motion.fixes_mm != previous.fixes_mm : drives_.is_driving();
    motion.pace = moves ? 1 : 0;
  }
  WallMillis millis = motion.at - previous.at;
  if (!motion.moves() || !previous.moves()) {
    millis = std::min(millis, drive_step_ms_);  // It has stood for the rest of the pause.
  } else if (millis > signal_spread_ms) {
    drive_step_ms_ = std::min(millis, drive_step_ms_max);
  }
  motion.travel += static_cast<double>(millis) * (previous.pace + motion.pace) / 2;
  return motion;
}

WallMillis DistanceMeter::follow_rhythm(WallMillis at) {
  const WallMillis longest = usual_ms_ == 0 ? gap_step_ms_max : longest_usual_pause(usual_ms_);
  if (last_ && at <= usual_at_ + signal_spread_ms) return longest;
  if (last_) usual_ms_ = usual_ms_after(usual_ms_, at - usual_at_);
  usual_at_ = at;
  return longest;
}

DistanceMeter::Pause DistanceMeter::judge_pause(const Motion& motion, const TripSample& sample) {
  const WallMillis longest_usual = follow_rhythm(motion.at);
  const TimeSpan& range = query_.range;
  if (!last_) {
    // A device that first reports within the range is new, if it stands or the range has no start.
    const bool is_new = motion.at <= range.to && (!motion.moves() || range.from == 0);
    return is_new || motion.at <= range.from + longest_usual_pause(0) ? Pause::usual : Pause::gap;
  }
  const WallMillis pause = motion.at - last_->at;
  if (pause <= longest_usual) return Pause::usual;
  if (last_->moves()) return Pause::gap;
  std::int64_t moved_mm = std::abs(motion.fixes_mm - last_->fixes_mm);
  // The first reading after a stop also has the last part of the drive.
  const std::optional<GaugeReading> reading = counter_.last();
  const bool is_read = has_reading(sample) && reading && reading->motion.travel == last_->travel;
  if (is_read) {
    const auto shown_mm = static_cast<std::int64_t>(sample.odometer_mm.value_or(0));
    moved_mm = std::max(moved_mm, std::abs(shown_mm - static_cast<std::int64_t>(shown_mm_)));
  }
  // Just after the range, a short way can also be the last one of its rental, as down a ramp.
  const bool may_depart =
      motion.moves() && motion.at <= std::max(range.to, progress_.followed_until);
  if (may_depart ? moved_mm > departure_mm_max : moved_mm != 0 || motion.moves()) return Pause::gap;
  if (pause > parked_pause_max) return is_read ? Pause::silent : Pause::gap;
  return has_fix(sample) || has_reading(sample) ? Pause::usual : Pause::unproven;
}

void DistanceMeter::list_gap(WallMillis from, WallMillis to) {
  const TimeSpan gap{std::max(from, query_.range.from), std::min(to, query_.range.to)};
  if (gap.from >= gap.to) return;
  if (gaps_.size() < distance_gaps_max) return gaps_.push_back(gap);
  gaps_.back().to = gap.to;
}

void DistanceMeter::read_gauges(const Motion& motion, const TripSample& sample) {
  fixes_.note_step(last_, motion);
  odometer_.note_step(last_, motion);
  if (has_fix(sample)) fixes_.note_reading({motion, motion.fixes_mm});
  if (!has_reading(sample)) return;
  shown_mm_ = sample.odometer_mm.value_or(0);
  const std::size_t estimates = counter_.estimates();
  const bool is_after_range = odometer_.end.after().has_value();
  for (const GaugeReading& reading : counter_.add(motion, shown_mm_, sample.is_device_time)) {
    odometer_.note_reading(reading);
  }
  if (counter_.estimates() != estimates && motion.at > query_.range.from && !is_after_range)
    is_estimated_ = true;
}

bool DistanceMeter::add(const TimedSample& sample) {
  NARU_INVARIANT(!last_ || sample.at >= last_->at);
  const TripSample measured = drives_.add(sample);
  Motion motion = follow_motion(measured);
  const Pause pause = judge_pause(motion, measured);
  if (pause == Pause::silent || pause == Pause::gap) list_gap(last_ ? last_->at : 0, motion.at);
  if (motion.at > progress_.uploaded_until) {
    const bool is_doubtful = pause == Pause::unproven && motion.at > progress_.followed_until;
    if (pause == Pause::gap) ++motion.open_gaps;
    if (pause == Pause::gap || is_doubtful) ++motion.open_pauses;
  }
  read_gauges(motion, measured);
  if (!first_) first_ = motion;
  last_ = motion;
  if (motion.at <= query_.range.from) open_gaps_at_start_ = motion.open_gaps;
  if (motion.at < query_.range.to) return true;
  if (!open_gaps_at_end_) open_gaps_at_end_ = motion.open_gaps;
  // An odometer that is read only with the ignition on must not keep the answer waiting.
  after_range_.add(motion.at);
  is_closed_ = after_range_.total_ms() >= OnlineTime::settle_ms;
  return !is_closed_;
}

bool DistanceMeter::has_odometer() const {
  const RangeEnd &start = odometer_.start, &end = odometer_.end;
  return end.before() && (start.after() || start.is_at_reading() || !is_closed_);
}

// Before the first reading and after the last one, the fixes give the way.
std::int64_t DistanceMeter::odometer_at(const RangeEnd& end, const RangeEnd& of_fixes) const {
  const std::optional<GaugeReading>& nearest = end.before() ? end.before() : end.after();
  if ((end.before() && end.after()) || !nearest || nearest->motion.travel == end.travel())
    return end.mm();
  return nearest->mm + of_fixes.mm() - nearest->motion.fixes_mm;
}

bool DistanceMeter::is_odometer_decided(const RangeEnd& end) const {
  const bool is_start = &end == &odometer_.start;
  const std::optional<GaugeReading>&before = end.before(), &after = end.after();
  if (end.is_at_reading()) return true;
  if (!before) return after && after->motion.open_gaps == 0;
  if (!after) {
    const Motion last = last_.value_or(Motion{});
    if (is_closed_) return before->motion.open_gaps == last.open_gaps;
    return before->motion.open_pauses == last.open_pauses && before->motion.travel == last.travel;
  }
  if (before->mm == after->mm || before->motion.open_pauses == after->motion.open_pauses)
    return true;
  const GaugeReading& outside = is_start ? *before : *after;
  if (!end.is_parked_at(outside.motion) || end.mm() != outside.mm) return false;
  if (is_start) return true;
  // Somebody else can have moved the car since the end. A buffer would show that.
  constexpr WallMillis handover_ms_min = 60'000;
  const bool had_time = outside.motion.at > query_.range.to + handover_ms_min;
  return drives_.next_handover().value_or(UINT64_MAX) >= outside.motion.at &&
         !(had_time && progress_.may_be_uploading);
}

bool DistanceMeter::is_decided(DistanceSource source) const {
  if (!last_ || (!open_gaps_at_end_ && !is_closed_)) return false;
  const bool is_whole = open_gaps_at_end_.value_or(last_->open_gaps) == open_gaps_at_start_;
  if (source != DistanceSource::odometer) return is_whole;
  return is_odometer_decided(odometer_.start) && is_odometer_decided(odometer_.end) &&
         (is_whole || !is_estimated_);
}

DistanceAnswer DistanceMeter::finish() {
  const auto positive = [](std::int64_t mm) {
    return static_cast<std::uint64_t>(std::max<std::int64_t>(0, mm));
  };
  DistanceAnswer answer;
  const std::uint64_t by_fixes = positive(fixes_.end.mm() - fixes_.start.mm());
  std::uint64_t mm = by_fixes;
  if (has_odometer()) {
    answer.source = DistanceSource::odometer;
    mm = positive(odometer_at(odometer_.end, fixes_.end) -
                  odometer_at(odometer_.start, fixes_.start));
    answer.is_odometer_behind = by_fixes > 2 * mm + odometer_lag_mm_max;
  } else if (fixes_.end.before()) {
    answer.source = DistanceSource::positions;
  }
  answer.metres = (mm + 500) / 1000;
  answer.status = is_decided(answer.source) ? DistanceStatus::complete : DistanceStatus::waiting;
  if (last_) answer.reported_until = std::min(last_->at, query_.range.to);
  const WallMillis silent_since = last_ ? last_->at : 0;
  const WallMillis end = std::min(query_.range.to, query_.now);
  if (end > silent_since + longest_usual_pause(usual_ms_)) list_gap(silent_since, end);
  answer.gaps = std::move(gaps_);
  answer.drives = drives_.finish();
  return answer;
}

}  // namespace naru::broker
