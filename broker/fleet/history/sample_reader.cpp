// broker/fleet/history/sample_reader.cpp
#include "broker/fleet/history/sample_reader.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "broker/fleet/device/report.hpp"
#include "broker/fleet/device/usual_time.hpp"
#include "broker/mqtt/age_claim.hpp"
#include "broker/rules/takes_topic.hpp"
#include "broker/rules/unix_time.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/take_prefix.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

bool filters_intersect(BytesView a, BytesView b) {
  while (!a.empty() && !b.empty() && a != "#" && b != "#") {
    const BytesView left = take_until(a, '/'), right = take_until(b, '/');
    if (left != right && left != "+" && right != "+") return false;
  }
  return a == b || a == "#" || b == "#";
}

bool is_state_rule_for(const Rule& rule, const Rule& writer) {
  if (rule.name.empty() || rule.stream != state_stream) return false;
  return std::ranges::any_of(rule.from, [&](const Bytes& own) {
    return std::ranges::any_of(writer.from,
                               [&](const Bytes& other) { return filters_intersect(own, other); });
  });
}

bool keeps_fields(const Rule& rule) {
  return rule.select.empty() && (!rule.elements || rule.elements->select.empty());
}

StateLeaves leaves_of_object(BytesView json) {
  Result<Report> report = Report::parse(json, {});
  return report ? std::move(report->samples.front().update.reported) : StateLeaves{};
}

// Returns the time that a rule has selected as `measured_at`, or 0. It stands for the `time` of a
// state rule, which can be of any age. A number below the year 2000 is a counter or an uptime.
WallMillis selected_time(BytesView json, const LocalTime& local) {
  constexpr double year_2000 = 946'684'800'000;
  static const JsonPath path{Bytes{"measured_at"}};
  JsonSpan found;
  if (!scan_json(json, {&path, 1}, {&found, 1})) return 0;
  Texts texts;
  const double time = unix_millis_of(value_of(found, texts), local).value_or(0);
  if (time < year_2000) return 0;
  return Evidence::of_stated_time(time, static_cast<WallMillis>(local.near)).measured_at;
}

// Of values with the same path, the last one counts.
void sort_by_path(StateLeaves& values) {
  std::ranges::reverse(values);
  std::ranges::stable_sort(values, {}, &StateLeaf::path);
  values.erase(std::ranges::unique(values, {}, &StateLeaf::path).begin(), values.end());
}

// Adds the record's fields that no sample has to the last sample.
void add_unselected(BytesView payload, std::vector<TimedSample>& samples) {
  std::set<Bytes> selected;
  for (const TimedSample& sample : samples) {
    for (const StateLeaf& leaf : sample.values) selected.insert(leaf.path);
  }
  for (StateLeaf& leaf : leaves_of_object(payload)) {
    if (!selected.contains(leaf.path)) samples.back().values.push_back(std::move(leaf));
  }
}

// Returns what the update of a shadow's `documents` has written, at the times of its metadata.
// Those are rounded down to seconds, so no value enters a later range of time.
std::vector<TimedSample> read_shadow_documents(const storage::MessageView& message) {
  using namespace std::string_view_literals;
  StateLeaves leaves = leaves_of_object(message.payload);
  sort_by_path(leaves);
  const auto find = [&](BytesView parent, BytesView rest) {
    const Bytes path = Bytes{parent}.append(rest);
    const auto leaf = std::ranges::lower_bound(leaves, path, {}, &StateLeaf::path);
    return leaf != leaves.end() && leaf->path == path ? BytesView{leaf->value} : BytesView{};
  };
  std::map<WallMillis, StateLeaves> values;
  std::set<WallMillis> written;
  for (const StateLeaf& leaf : leaves) {
    BytesView name = leaf.path;
    if (!take_prefix(name, "current\0state\0"sv)) continue;
    const Bytes time_name = Bytes{name}.append("timestamp\0"sv);
    const BytesView time = find("current\0metadata\0"sv, time_name);
    const auto seconds = parse_number<WallMillis>(time);
    if (!seconds) continue;
    const WallMillis at = std::min(*seconds * 1000, message.stamp.received_at);
    values[at].push_back(leaf);
    if (leaf.value != find("previous\0state\0"sv, name) ||
        time != find("previous\0metadata\0"sv, time_name))
      written.insert(at);
  }
  std::vector<TimedSample> samples;
  samples.reserve(written.size());
  for (const WallMillis at : written) samples.push_back({at, std::move(values[at])});
  return samples;
}

}  // namespace

SampleReader::SampleReader(const RuleSnapshot& rules, BytesView stream, Mode mode)
    : zones_(rules, stream), mode_(mode) {
  if (!rules.rules) return;
  const RuleSet& all = *rules.rules;
  for (const Rule& rule : all) {
    if (rule.name.empty() || rule.stream != stream) continue;
    Writer& writer = writers_.emplace_back(Writer{rule, {}});
    for (std::size_t place = 0; place < all.size(); ++place) {
      if (!is_state_rule_for(all[place], rule)) continue;
      StateRule state{all[place], place < rules.tables.size() ? rules.tables[place] : nullptr};
      if (rule.input.compression != PayloadCompression::none)
        state.rule.input.compression = PayloadCompression::none;
      if (rule.converts_to_json()) state.rule.payload = PayloadKind::json;
      writer.state_rules.push_back(std::move(state));
    }
  }
}

// Not every record names its rule.
const SampleReader::Writer* SampleReader::writer_of(const storage::StreamRow& row,
                                                    BytesView topic) const {
  const BytesView name = parse_note_text(row.note_text).rule;
  const Writer* by_topic = nullptr;
  for (const Writer& writer : writers_) {
    if (writer.rule.name == name) return &writer;
    if (by_topic == nullptr && takes_topic(writer.rule, topic)) by_topic = &writer;
  }
  return by_topic;
}

bool SampleReader::replay(const StateRule& state, BytesView key,
                          const storage::MessageView& message, std::vector<TimedSample>& samples) {
  if (!takes_topic(state.rule, message.topic)) return false;
  const Rule::Outcome outcome = state.rule.judge(message, state.table.get());
  if (!outcome.is_taken || is_dead(outcome.note) || outcome.key != key) return false;
  Result<Report> report =
      Report::parse(outcome.payload ? BytesView{*outcome.payload} : message.payload, outcome.head);
  if (!report) return false;
  for (Report::Sample& each : report->samples)
    samples.push_back({each.measured_at(), std::move(each.update.reported)});
  return true;
}

// The part may still have the fields from which a state rule takes the time and the position.
TimedSample SampleReader::read_part(const Writer* writer, const storage::MessageView& part) const {
  DecodedPayload decoded{part};
  if (writer != nullptr && !writer->rule.converts_to_json() &&
      !decoded.convert(writer->rule.payload, writer->rule.input))
    return {};
  TimedSample sample{0, leaves_of_object(decoded.json())};
  if (writer == nullptr) return sample;
  for (const auto& [rule, table] : writer->state_rules) {
    const ReportFields& report = rule.elements ? rule.elements->report : rule.report;
    if ((!report.has_time() && !report.has_position()) || !takes_topic(rule, part.topic)) continue;
    const auto& paths = (rule.elements ? rule.elements->fields : rule.fields).paths();
    std::vector<JsonSpan> found(paths.size());
    if (!scan_json(decoded.json(), paths, found)) break;
    Texts texts;
    Scope scope{part, found, texts, table.get()};
    // The `where` may have left this message to a rule with another zone.
    const RecordZones::Zone chosen = rule.where ? zones_.find_for_state(part) : nullptr;
    scope.zone = rule.where ? chosen.get() : &rule.input.zone;
    Bytes position = "{}";
    report.add_position(scope, position);
    std::ranges::move(leaves_of_object(position), std::back_inserter(sample.values));
    // A sample of a batch also has the fields of its envelope, whose time is less exact.
    if (!report.has_time() || (sample.at != 0 && !rule.elements)) continue;
    WallMillis time = selected_time(decoded.json(), scope.local_time());
    if (time == 0)
      time = Evidence::of_stated_time(report.time_of(scope, decoded.json()).value_or(0),
                                      part.stamp.received_at)
                 .measured_at;
    if (time != 0) sample.at = time;
  }
  return sample;
}

std::vector<TimedSample> SampleReader::read(const storage::StreamRow& row) const {
  const auto note = static_cast<StreamNote>(row.note);
  storage::MessageView message;
  if (is_dead(note) || note == StreamNote::redriven || !row.message ||
      !storage::decode_message(*row.message, message))
    return {};
  if (mode_ == Mode::history && quotes_state(message.topic)) return read_shadow_documents(message);
  const Writer* const writer = writer_of(row, message.topic);
  std::vector<TimedSample> samples;
  if (writer != nullptr && keeps_fields(writer->rule)) {
    bool lacks_fields = false;
    for (const StateRule& state : writer->state_rules) {
      const bool misses_samples = note == StreamNote::envelope && state.rule.split.empty();
      if (mode_ == Mode::history && misses_samples) continue;
      if (replay(state, row.key, message, samples) && !keeps_fields(state.rule))
        lacks_fields = true;
    }
    if (mode_ == Mode::history && lacks_fields) add_unselected(message.payload, samples);
  }
  if (samples.empty()) {
    for (const storage::StreamRow& part : expand(row)) {
      storage::MessageView view;
      if (storage::decode_message(*part.message, view)) samples.push_back(read_part(writer, view));
    }
  }
  std::erase_if(samples, [](const TimedSample& each) { return each.values.empty(); });
  const WallMillis by_gateway = mqtt::gateway_time(message.properties, message.stamp.received_at);
  const RecordZones::Zone zone = zones_.find(row);
  for (TimedSample& each : samples) {
    sort_by_path(each.values);
    if ((each.at == 0 || each.at == by_gateway) && mode_ == Mode::history)
      each.at = stated_time(each.values, message.stamp.received_at, zone.get());
    each.is_device_time = each.at != 0 && each.at != by_gateway && !message.is_will();
    if (each.at == 0) each.at = by_gateway;
    // A will states the time of its CONNECT.
    if (each.at == 0 || message.is_will()) each.at = message.stamp.received_at;
  }
  std::ranges::stable_sort(samples, {}, &TimedSample::at);
  return samples;
}

bool quotes_state(BytesView topic) {
  if (topic.starts_with("$state/"))
    return topic.ends_with("/accepted") || topic.ends_with("/delta");
  // A shadow's update/accepted repeats only its request.
  return topic.starts_with("$aws/things/") && topic.find("/shadow/") != BytesView::npos &&
         (topic.ends_with("/get/accepted") || topic.ends_with("/delta") ||
          topic.ends_with("/documents"));
}

bool feeds_state(const RuleSet& rules, BytesView stream) {
  return std::ranges::any_of(rules, [&](const Rule& writer) {
    return !writer.name.empty() && writer.stream == stream &&
           std::ranges::any_of(rules,
                               [&](const Rule& each) { return is_state_rule_for(each, writer); });
  });
}

}  // namespace naru::broker
