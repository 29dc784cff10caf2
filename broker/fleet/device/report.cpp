// broker/fleet/device/report.cpp
#include "broker/fleet/device/report.hpp"

#include <algorithm>
#include <set>

#include "broker/text/json/device_json.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {

namespace {

// Flattens each value on its own, for an object that flatten_patch() has refused.
struct SoundValues {
  // Returns false if there are too many values.
  // NOLINTNEXTLINE(misc-no-recursion): bounded by depth.
  bool take(BytesView object, const Bytes& opening, const Bytes& parent, std::size_t depth) {
    constexpr std::size_t value_bytes_max = 4'096;
    JsonWalk walk{object};
    Bytes scratch;
    for (JsonWalk::Entry each; walk.next(each);) {
      const Bytes path =
          Bytes{parent}.append(said({JsonSpan::Kind::text, each.name}, scratch)) + '\0';
      Bytes alone = Bytes{opening}.append("{").append(each.name).append(":");
      bytes += path.size();
      if (bytes > state_bytes_max) return false;
      if (each.value.kind == JsonSpan::Kind::object &&
          each.value.raw.find('"') != BytesView::npos && depth < state_depth_max) {
        if (!take(each.value.raw, alone, path, depth + 1)) return false;
        continue;
      }
      const auto leaves =
          flatten_patch({JsonSpan::Kind::object, alone.append(each.value.raw).append(depth, '}')});
      if (leaves && !leaves->empty() && each.value.raw.size() <= value_bytes_max) {
        bytes += update.reported.emplace_back(leaves->front()).value.size();
      } else {
        update.left_out.push_back(path);
      }
    }
    return true;
  }

  StateUpdate& update;
  std::size_t bytes = 0;
};

Result<void> add_sample(Report& report, const BatchSample& source) {
  Report::Sample& sample = report.samples.emplace_back();
  StateUpdate& update = sample.update;
  update.evidence = source.evidence;
  auto leaves = flatten_patch({JsonSpan::Kind::object, source.json}, false, &update.empty_objects);
  if (leaves) {
    update.reported = std::move(*leaves);
  } else if (SoundValues{update}.take(source.json, {}, {}, 1)) {
    report.fault = leaves.error().text;
  } else {
    return leaves.error();
  }
  for (const StateLeaf& leaf : update.reported)
    sample.bytes += leaf.path.size() + leaf.value.size();
  std::ranges::remove_copy(update.empty_objects, std::back_inserter(update.left_out), Bytes{});
  for (const Bytes& path : update.left_out) sample.bytes += path.size();
  report.bytes += sample.bytes;
  if (report.bytes > report_bytes_max)
    return Error{Errc::no_space, "the names and values of the batch exceed 4 MiB"};
  return {};
}

}  // namespace

Result<Report> Report::parse(BytesView payload, const ReportHead& head) {
  std::vector<BatchSample> sources;
  Result<Bytes> repaired;
  if (head.kind == ReportHead::Kind::batch) {
    sources = decode_batch(payload);
    for (BatchSample& each : sources) each.evidence = each.evidence.within(head.evidence);
  } else {
    const JsonPath whole;
    JsonSpan found;
    if (!scan_device_json(payload, {&whole, 1}, {&found, 1}, repaired)) return repaired.error();
    if (found.kind == JsonSpan::Kind::object) sources.push_back({head.evidence, found.raw});
  }
  if (sources.empty()) return Error{Errc::invalid, "the payload is not a JSON object"};
  Report report;
  report.samples.reserve(sources.size());
  for (const BatchSample& each : sources) {
    if (const Result<void> added = add_sample(report, each); !added) return added.error();
  }
  if (!report.fault.empty() && !report.has_values()) return Error{Errc::invalid, report.fault};
  return report;
}

StreamNote note_of_unmerged(BytesView payload, const ReportHead& head) {
  Result<Bytes> repaired;
  const bool is_readable =
      head.kind == ReportHead::Kind::batch || scan_device_json(payload, {}, {}, repaired);
  return is_readable ? StreamNote::wrong_type : StreamNote::not_json;
}

bool Report::has_values() const {
  return std::ranges::any_of(samples,
                             [](const Sample& each) { return !each.update.reported.empty(); });
}

bool Report::keep_affordable(const StateSection& reported) {
  constexpr std::size_t value_bytes_min = 3, values_max = state_bytes_max / value_bytes_min;
  if (samples.size() * values_max <= sample_values_max) return false;
  std::set<BytesView> added;
  for (const Sample& sample : samples) {
    for (const StateLeaf& leaf : sample.update.reported) {
      if (!reported.has(leaf.path)) added.insert(leaf.path);
    }
  }
  const std::size_t values = std::min(reported.leaves().size() + added.size(), values_max);
  if (samples.size() * values <= sample_values_max) return false;
  const auto kept = samples.end() - static_cast<std::ptrdiff_t>(sample_values_max / values);
  for (auto each = samples.begin(); each != kept; ++each) bytes -= each->bytes;
  samples.erase(samples.begin(), kept);
  NARU_INVARIANT(!samples.empty());
  fault = "a state of " + std::to_string(values) + " values takes only the newest " +
          std::to_string(samples.size()) + " samples of a batch";
  return true;
}

void Report::keep_known(const StateSection& reported) {
  constexpr std::size_t value_bytes_max = 256;
  for (Sample& sample : samples) {
    std::erase_if(sample.update.reported, [&](const StateLeaf& leaf) {
      if (leaf.value.size() <= value_bytes_max && reported.has(leaf.path)) return false;
      sample.update.left_out.push_back(leaf.path);
      return true;
    });
  }
}

}  // namespace naru::broker
