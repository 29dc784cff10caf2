// broker/fleet/distance/distance_job.cpp
#include "broker/fleet/distance/distance_job.hpp"

#include <cmath>
#include <utility>

#include "broker/fleet/device/geo_position.hpp"

namespace naru::broker {
namespace {

bool has_position(const TimedSample& sample) {
  return std::ranges::any_of(sample.values,
                             [](const StateLeaf& leaf) {
                               const PositionField field = position_field(leaf.path);
                               return field != PositionField::none &&
                                      field != PositionField::validity && !leaf.value.empty() &&
                                      !is_missing_coordinate(leaf);
                             }) &&
         !calls_position_invalid(sample.values);
}

std::uint64_t whole_metres(double metres) {
  constexpr double exact_in_json_max = 9e15;
  return static_cast<std::uint64_t>(std::llround(std::clamp(metres, 0.0, exact_in_json_max)));
}

}  // namespace

// Consecutive rentals share a millisecond, so an erasure that only touches the range spares it.
DistanceJob::DistanceJob(DistanceQuery query)
    : query_(std::move(query)), samples_(query_.set), measured_until_(query_.range.from) {
  std::vector<TimeSpan> erased = query_.erased.spans();
  std::ranges::sort(erased, {}, &TimeSpan::from);
  const TimeSpan& range = query_.range;
  const auto add_piece = [&](TimeSpan readable, TimeSpan between) {
    const TimeSpan own{std::max(range.from, between.from), std::min(range.to, between.to)};
    if (own.from < own.to || (own.from == own.to && range.from == range.to))
      pieces_.push_back({own, readable});
  };
  std::optional<WallMillis> erased_until;
  for (const TimeSpan& span : erased) {
    const WallMillis first = erased_until ? *erased_until + 1 : 0;
    if (span.from > first) add_piece({first, span.from - 1}, {erased_until.value_or(0), span.from});
    erased_until = std::min<WallMillis>(std::max(erased_until.value_or(0), span.to), INT64_MAX);
  }
  add_piece({erased_until ? *erased_until + 1 : 0, UINT64_MAX},
            {erased_until.value_or(0), UINT64_MAX});
}

bool DistanceJob::has_odometer(const TimedSample& sample) const {
  const auto is_reported = [&](std::size_t input) {
    return std::ranges::any_of(sample.values, [&](const StateLeaf& leaf) {
      return leaf.path == query_.set->inputs()[input].leaf_path && !leaf.value.empty();
    });
  };
  return std::ranges::any_of(query_.trip().odometer_inputs, is_reported);
}

void DistanceJob::add(const std::vector<TimedSample>& samples) {
  const TimeSpan& range = query_.range;
  for (const TimedSample& sample : samples) {
    const auto can_read = [&](const Piece& piece) {
      return piece.readable.from <= sample.at && sample.at <= piece.readable.to;
    };
    const bool is_too_late = sample.at > range.to && sample.at - range.to > distance_search_ms;
    if (std::ranges::none_of(pieces_, can_read) || (is_too_late && has_place_after_)) continue;
    samples_.add(sample);
    has_samples_ = has_samples_ || sample.at <= range.to;
    const bool is_inside = range.from < sample.at && sample.at < range.to;
    if (is_inside && has_positions_ && (has_readings_ || !query_.trip().odometer)) continue;
    const bool is_placed = has_position(sample), is_read = has_odometer(sample);
    has_positions_ = has_positions_ || is_placed;
    has_readings_ = has_readings_ || is_read;
    if (sample.at >= range.to && (is_placed || is_read)) has_place_after_ = true;
    if (sample.at > range.from) continue;
    before_.sample = std::max(before_.sample, sample.at);
    if (is_placed) before_.position = std::max(before_.position, sample.at);
    if (is_read) before_.reading = std::max(before_.reading, sample.at);
  }
}

bool DistanceJob::needs_earlier(WallMillis searched_from) const {
  if (pieces_.empty() || searched_from <= pieces_.front().readable.from) return false;
  if (before_.sample == 0) return true;
  const WallMillis newest = has_readings_    ? before_.reading
                            : has_positions_ ? before_.position
                                             : before_.sample;
  return newest < searched_from && query_.range.from - searched_from < distance_search_ms;
}

bool DistanceJob::needs_later(WallMillis searched_to) const {
  return !pieces_.empty() && searched_to < pieces_.back().readable.to && !has_place_after_ &&
         (has_positions_ || has_readings_) &&
         searched_to - std::min(searched_to, query_.range.to) < distance_search_ms;
}

Result<bool> DistanceJob::run(std::size_t samples) {
  if (!std::exchange(is_sorted_, true) && !samples_.is_full()) samples_.sort();
  for (; samples != 0 && piece_ < pieces_.size(); --samples) {
    if (!meter_) {
      DistanceQuery of_piece = query_;
      of_piece.range = pieces_[piece_].range;
      of_piece.ends_parked = query_.ends_parked && of_piece.range.to == query_.range.to;
      meter_ = std::make_unique<DistanceMeter>(std::move(of_piece));
      is_meter_done_ = false;
    }
    if (samples_.is_full() || meter_->waypoints() > DistanceMeter::waypoints_max)
      return Error{Errc::invalid, "the range has too many samples; choose a shorter range of time"};
    if (answer_.drives.size() + meter_->drives() > distance_drives_max)
      return Error{Errc::invalid, "the range has too many drives; choose a shorter range of time"};
    const bool is_done = is_meter_done_ && piece_ + 1 == pieces_.size();
    has_current_ = has_current_ || samples_.next(current_);
    if (is_done || !has_current_ || current_.at > pieces_[piece_].readable.to) {
      finish_piece();
      continue;
    }
    is_meter_done_ = is_meter_done_ || !meter_->add(current_);
    has_current_ = false;
  }
  return piece_ == pieces_.size();
}

void DistanceJob::list_gap(TimeSpan gap) {
  std::vector<TimeSpan>& gaps = answer_.gaps;
  if (gaps.size() < distance_gaps_max) return gaps.push_back(gap);
  gaps.back().to = gap.to;
}

void DistanceJob::finish_piece() {
  const auto [range, readable] = pieces_[piece_++];
  const bool is_end_erased = readable.to != UINT64_MAX;
  DistanceMeter::Measured measured =
      meter_->finish({is_expired_, readable.from != 0, is_end_erased});
  meter_.reset();
  skip_erased(range.from);
  measured_until_ = range.to;
  way_ += measured.way;
  is_end_open_ = measured.is_end_open;
  // The samples that would show where the device was at an end may have gone with an erasure.
  if ((measured.is_start_open && readable.from != 0 && measured.reported_until) ||
      (measured.is_end_open && is_end_erased))
    is_cut_ = true;
  if (answer_.source != DistanceSource::odometer && measured.source != DistanceSource::none)
    answer_.source = measured.source;
  answer_.is_odometer_behind = answer_.is_odometer_behind || measured.is_odometer_behind;
  if (measured.reported_until) answer_.reported_until = measured.reported_until;
  for (const TimeSpan& gap : measured.gaps) list_gap(gap);
  std::ranges::move(measured.drives, std::back_inserter(answer_.drives));
}

void DistanceJob::skip_erased(WallMillis until) {
  if (until <= measured_until_) return;
  is_cut_ = true;
  way_ += Way::unseen(static_cast<double>(until - measured_until_));
  list_gap({measured_until_, until});
}

DistanceAnswer DistanceJob::finish() {
  skip_erased(query_.range.to);
  answer_.metres = whole_metres(way_.estimate);
  answer_.metres_min = whole_metres(way_.min);
  answer_.metres_max = whole_metres(way_.max);
  if (is_cut_ || is_expired_ || pieces_.empty()) {
    answer_.status = DistanceStatus::cut;
  } else if (answer_.source != DistanceSource::none && !is_end_open_ && is_measured(way_)) {
    answer_.status = DistanceStatus::complete;
  }
  return std::move(answer_);
}

}  // namespace naru::broker
