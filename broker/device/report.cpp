// broker/device/report.cpp
#include "broker/device/report.hpp"

#include <algorithm>

#include "broker/json/device_json.hpp"

namespace naru::broker {

namespace {

// Flattens each member on its own. Returns false if the others are too many, or there are none.
bool take_sound_members(BytesView object, StateUpdate& update) {
  constexpr std::size_t member_bytes_max = 4'096, left_out_max = 64;
  std::size_t bytes = 0;
  JsonWalk walk{object};
  Bytes scratch;
  for (JsonWalk::Entry each; walk.next(each);) {
    const Bytes alone = Bytes{"{"}.append(each.name).append(":").append(each.value.raw) + '}';
    Result<StateLeaves> leaves = Error{};
    if (alone.size() <= member_bytes_max)
      leaves = flatten_patch({JsonSpan::Kind::object, alone}, false, &update.empty_objects);
    if (leaves) {
      for (const StateLeaf& leaf : *leaves) bytes += leaf.path.size() + leaf.value.size();
      std::ranges::move(*leaves, std::back_inserter(update.reported));
    } else {
      update.left_out.push_back(Bytes{said({JsonSpan::Kind::text, each.name}, scratch)} + '\0');
    }
    if (bytes > state_bytes_max || update.left_out.size() > left_out_max ||
        update.empty_objects.size() > member_bytes_max)
      return false;
  }
  return !update.reported.empty();
}

Result<void> add_sample(Report& report, const BatchSample& source) {
  Report::Sample& sample = report.samples.emplace_back(Report::Sample{source.note, {}});
  StateUpdate& update = sample.update;
  auto leaves = flatten_patch({JsonSpan::Kind::object, source.json}, false, &update.empty_objects);
  if (leaves) {
    update.reported = std::move(*leaves);
  } else if (take_sound_members(source.json, update)) {
    report.fault = leaves.error().text;
  } else {
    return leaves.error();
  }
  for (const StateLeaf& leaf : update.reported)
    sample.bytes += leaf.path.size() + leaf.value.size();
  for (const Bytes& path : update.empty_objects) sample.bytes += path.size();
  report.bytes += sample.bytes;
  if (report.bytes > report_bytes_max)
    return Error{Errc::no_space, "the names and values of the batch exceed 4 MiB"};
  return {};
}

}  // namespace

Result<Report> Report::parse(BytesView payload, const ReportNote& note) {
  std::vector<BatchSample> sources;
  Result<Bytes> repaired;
  if (note.is_batch) {
    sources = decode_batch(payload);
  } else {
    const JsonPath whole;
    JsonSpan found;
    if (!scan_device_json(payload, {&whole, 1}, {&found, 1}, repaired)) return repaired.error();
    if (found.kind == JsonSpan::Kind::object) sources.push_back({note, found.raw});
  }
  if (sources.empty()) return Error{Errc::invalid, "the payload is not a JSON object"};
  Report report;
  report.samples.reserve(sources.size());
  for (const BatchSample& each : sources) {
    if (const Result<void> added = add_sample(report, each); !added) return added.error();
  }
  return report;
}

bool Report::has_values() const {
  return std::ranges::any_of(samples,
                             [](const Sample& each) { return !each.update.reported.empty(); });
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
