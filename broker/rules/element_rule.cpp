// broker/rules/element_rule.cpp
#include "broker/rules/element_rule.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "broker/mqtt/age_claim.hpp"
#include "broker/rules/expansion.hpp"
#include "broker/rules/report_head.hpp"

namespace naru::broker {

namespace {

// Collects the samples of one envelope.
class SampleList {
 public:
  explicit SampleList(const ElementRule& rule) : rule_(rule) {}

  // `unchanged` is the sample if the rule selects nothing. Adds none if it sets scope.fault.
  void add(Scope& scope, BytesView unchanged) {
    const auto mode = rule_.is_state ? Selection::Mode::report : Selection::Mode::record;
    Sample sample{rule_.report.time_of(scope, scope.message.payload), {}};
    if (scope.fault) {
      scope.odd_field = std::exchange(scope.fault, std::nullopt).value_or("");
      sample.time = 0;
    }
    sample.json = rule_.select.empty() ? Bytes{unchanged} : rule_.select.make_fixed(scope, mode);
    if (scope.fault) return;
    // A computed member follows the null of a transient field, and so replaces it.
    rule_.report.add_members(scope, sample.json);
    if (rule_.select.computes_names())
      return pivot(sample, rule_.select.make_computed(scope, mode));
    bytes_ += sample.json.size();
    samples_.push_back(std::move(sample));
  }

  bool empty() const { return samples_.empty(); }
  std::size_t bytes() const { return bytes_; }

  bool has_order() const {
    return samples_.size() == 1 || std::ranges::all_of(samples_, is_timed) ||
           (!rule_.report.has_time() && std::ranges::none_of(samples_, is_timed));
  }

  Bytes array() const {
    Bytes out;
    for (const Sample& each : samples_) out.append(out.empty() ? "[" : ",").append(each.json);
    return out + ']';
  }

  std::vector<BatchSample> in_time_order(const storage::MessageView& message, bool is_doubtful) {
    const WallMillis arrival = message.stamp.received_at;
    const auto untimed = Evidence::of_gateway_time(mqtt::gateway_time(message.properties, arrival));
    date_untimed();
    std::ranges::stable_sort(samples_, {},
                             [](const Sample& each) { return each.time.value_or(0); });
    std::vector<BatchSample> batch;
    for (const Sample& each : samples_) {
      Evidence evidence = each.time ? Evidence::of_stated_time(*each.time, arrival) : untimed;
      if (is_doubtful) evidence.source = TimeSource::unknown;
      batch.push_back({evidence, each.json});
    }
    return batch;
  }

 private:
  struct Sample {
    std::optional<double> time;
    Bytes json;
  };
  struct Group {
    std::size_t sample = 0;
    std::set<Bytes> names;
  };

  static bool is_timed(const Sample& sample) { return sample.time > 0; }

  void pivot(const Sample& shared, const std::vector<Selection::Member>& members) {
    if (members.empty()) return;
    Group& group = groups_[{shared.time, shared.json}];
    const auto repeats = [&](const auto& each) { return group.names.contains(each.name); };
    if (group.names.empty() || std::ranges::any_of(members, repeats)) {
      group = {samples_.size(), {}};
      samples_.push_back(shared);
      bytes_ += shared.json.size();
    }
    for (const Selection::Member& each : members) {
      group.names.insert(each.name);
      add_to_object(samples_[group.sample].json, each);
      bytes_ += each.name.size() + each.json.size();
    }
  }

  // With the time of arrival, a sample from before the clock was set would beat all later ones.
  // So it gets its predecessor's time.
  void date_untimed() {
    const auto first = std::ranges::find_if(samples_, is_timed);
    if (first == samples_.end()) return;
    for (std::optional<double> previous = first->time; Sample & each : samples_) {
      if (!is_timed(each)) each.time = previous;
      previous = each.time;
    }
  }

  const ElementRule& rule_;
  std::vector<Sample> samples_;
  std::map<std::pair<std::optional<double>, Bytes>, Group> groups_;  // By time and fixed members.
  std::size_t bytes_ = 0;
};

}  // namespace

void note_findings(Scope& scope, const TableJoin& join, BytesView json, RuleFindings& findings) {
  if (!scope.odd_field.empty() && findings.odd_field.empty()) findings.odd_field = scope.odd_field;
  if (scope.has_missed_row && !scope.fault && findings.lookup_miss.empty())
    findings.lookup_miss = join.describe_miss(scope, json);
}

Result<ElementRule::Made> ElementRule::apply(BytesView envelope, const Scope& outer,
                                             RuleFindings& findings) const {
  Made made;
  SampleList samples{*this};
  std::optional<Error> error;
  std::vector<JsonSpan> found(fields.paths().size());
  storage::MessageView message = outer.message;
  const BytesView array = each_part(envelope, split, [&](const Bytes& part, BytesView element) {
    ++findings.elements;
    Texts texts;
    message.payload = part;
    Scope scope{message, found, texts, outer.table};
    scope.zone = outer.zone;
    std::ranges::fill(found, JsonSpan{});
    if (!found.empty()) scan_json(part, fields.paths(), found);
    if (is_state) null_below_scalars(part, fields.paths(), found);
    if (scope.table != nullptr && !fields.columns().empty()) join.find_row(scope, part);
    if (!scope.fault && (!where || where->holds(scope, "each_where")))
      samples.add(scope, is_state ? BytesView{part} : element);
    if (scope.fault && is_state) {
      scope.odd_field = *scope.fault;
      made.is_incomplete = true;
    } else if (scope.fault) {
      error = Error{Errc::invalid, *scope.fault};
    }
    note_findings(scope, join, part, findings);
    if (samples.bytes() > expanded_bytes_max)
      error = Error{Errc::no_space, "the elements of '" + split + "' make more than 1 MB"};
    return !error;
  });
  if (error) return *error;
  if (samples.empty()) return made;
  if (is_state) {
    made.is_incomplete = made.is_incomplete || !samples.has_order();
    if (made.is_incomplete && findings.odd_field.empty())
      findings.odd_field = "a sample has no time";
    const std::vector<BatchSample> batch = samples.in_time_order(message, made.is_incomplete);
    made.payload = encode_batch(batch);
    if (!is_json(made.payload)) return Error{Errc::invalid, "a sample nests too deeply"};
    made.oldest = batch.front().evidence.measured_at;
  } else if (select.empty()) {
    made.payload = envelope;
    made.payload.replace(static_cast<std::size_t>(array.data() - envelope.data()), array.size(),
                         samples.array());
  } else {
    made.payload = "{}";
    add_to_object(made.payload, {split, samples.array()});
  }
  return made;
}

}  // namespace naru::broker
