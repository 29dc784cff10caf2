// broker/fleet/distance/distance_job.cpp
#include "broker/fleet/distance/distance_job.hpp"

namespace naru::broker {

// Consecutive rentals share a millisecond, so an erasure that only touches the range spares it.
DistanceJob::DistanceJob(DistanceQuery query) : query_(std::move(query)), samples_(query_.set) {
  for (const TimeSpan& erased : query_.erased.spans()) {
    if (erased.to <= query_.range.from) {
      readable_.from = std::max(readable_.from, erased.to + 1);
    } else if (erased.from >= query_.range.to) {
      readable_.to = std::min(readable_.to, erased.from - 1);
    } else {
      is_erased_ = true;
    }
  }
}

bool DistanceJob::has_odometer(const TimedSample& sample) const {
  const auto is_reported = [&](std::size_t input) {
    return std::ranges::any_of(sample.values, [&](const StateLeaf& leaf) {
      return leaf.path == query_.set->inputs()[input].leaf_path && !leaf.value.empty();
    });
  };
  return std::ranges::any_of(query_.trip().odometer_inputs, is_reported);
}

void DistanceJob::keep(const TimedSample& sample) {
  if (sample.at < readable_.from || sample.at > readable_.to) return;
  samples_.add(sample);
  has_samples_ = has_samples_ || sample.at <= query_.range.to;
  has_readings_ = has_readings_ || has_odometer(sample);
  if (sample.at > query_.range.from) return;
  sample_before_ = std::max(sample_before_, sample.at);
  if (has_odometer(sample)) reading_before_ = std::max(reading_before_, sample.at);
}

void DistanceJob::add(BytesView stream, WallMillis received_at,
                      const std::vector<TimedSample>& samples) {
  // Once the device has caught up, the meter has all that it reads after the range.
  const bool has_caught_up = uploaded_until_ > query_.range.to;
  for (const TimedSample& sample : samples) {
    if (!has_caught_up || sample.at <= newest_kept_) keep(sample);
  }
  if (samples.empty() || has_caught_up) return;
  if (newest_kept_ < query_.range.to || samples.back().at < newest_kept_)
    upload_seen_at_ = received_at;
  newest_kept_ = std::max(newest_kept_, samples.back().at);
  // An erasure also removes the late uploads that were received in its range.
  if (!samples.back().is_device_time || samples.back().at > readable_.to) return;
  auto upload = uploads_.find(stream);
  if (upload == uploads_.end()) upload = uploads_.emplace(stream, UploadWatch{}).first;
  upload->second.note(samples.front().at, samples.back().at);
  uploaded_until_ = std::max(uploaded_until_, upload->second.uploaded_until());
}

void DistanceJob::add_earlier(const std::vector<TimedSample>& samples) {
  for (const TimedSample& sample : samples) keep(sample);
}

bool DistanceJob::needs_earlier(WallMillis searched_from) const {
  return searched_from > readable_.from &&
         (has_readings_ ? reading_before_ : sample_before_) < searched_from;
}

Result<bool> DistanceJob::run(std::size_t samples) {
  if (samples_.is_full())
    return Error{Errc::invalid, "the range has too many samples; choose a shorter range of time"};
  if (!meter_) {
    samples_.sort();
    // A sample without a time of its own is dated at its receipt, so it cannot fill a gap.
    const WallMillis uploaded_until = samples_.has_device_times() ? uploaded_until_ : UINT64_MAX;
    constexpr WallMillis upload_pause_max = 30'000;
    const DistanceMeter::Progress progress{uploaded_until, samples_.followed_until(),
                                           query_.now < upload_seen_at_ + upload_pause_max};
    meter_ = std::make_unique<DistanceMeter>(query_, progress);
  }
  for (; samples != 0; --samples) {
    if (!samples_.next(current_) || !meter_->add(current_)) return true;
    if (meter_->drives() > distance_drives_max)
      return Error{Errc::invalid, "the range has too many drives; choose a shorter range of time"};
  }
  return false;
}

DistanceAnswer DistanceJob::finish() {
  DistanceMeter& meter = *meter_;
  const std::optional<Motion>&first = meter.first(), &last = meter.last();
  const bool is_erased_before = readable_.from != 0, is_erased_after = readable_.to != UINT64_MAX;
  if (is_erased_after && last && !last->moves()) meter.close();
  const bool lacks_start =
      is_erased_before && first && first->at > query_.range.from && first->moves();
  DistanceAnswer answer = meter.finish();
  if (is_erased_ || lacks_start || (is_erased_after && answer.status == DistanceStatus::waiting))
    answer.status = DistanceStatus::cut;
  return answer;
}

}  // namespace naru::broker
