// broker/fleet/erasure/upload_screen.cpp
#include "broker/fleet/erasure/upload_screen.hpp"

#include <algorithm>
#include <set>

#include "broker/rules/expansion.hpp"
#include "broker/rules/takes_topic.hpp"
#include "broker/rules/usual_time.hpp"
#include "broker/session/hop/joined_report.hpp"

namespace naru::broker {
namespace {

bool overlaps_erased(const ErasedSpans& erased, MeasurementTimes::Span times) {
  return std::ranges::any_of(erased, [times](const MeasurementTimes::Span& each) {
    return each.from <= times.to && times.from <= each.to;
  });
}

// If the rule has read no time from the sample, the history still reads the usual fields.
bool is_erased_sample(const BatchSample& sample, WallMillis arrival, const ErasedSpans& erased) {
  const auto is_within = [&](WallMillis at) { return overlaps_erased(erased, {at, at}); };
  if (is_within(arrival) || is_within(sample.evidence.measured_at)) return true;
  if (sample.evidence.source == TimeSource::device_clock) return false;
  const auto stated = find_usual_time(sample.json, {nullptr, static_cast<std::int64_t>(arrival)});
  return stated && is_within(static_cast<WallMillis>(*stated));
}

storage::MessageRef with_payload(const storage::MessageRef& message, BytesView payload) {
  storage::MessageView view = message->view();
  view.payload = payload;
  return storage::Message::make(view);
}

// Returns the names of the arrays that can hold the record's samples.
std::set<BytesView> batch_arrays(const hop::StreamAppend& record, const RuleSnapshot& rules) {
  std::set<BytesView> names{split_of(static_cast<StreamNote>(record.note), record.note_text)};
  for (std::size_t place = 0; rules.rules && place < rules.rules->size(); ++place) {
    const Rule& rule = (*rules.rules)[place];
    if (takes_topic(rule, record.message.message->view().topic)) names.insert(rule.split);
  }
  names.erase(BytesView{});
  return names;
}

}  // namespace

bool UploadScreen::admit(hop::StreamAppend& append) {
  // Of the appends to a state, only a rule's report has a note.
  if (append.stream == state_stream && append.note_text.empty()) return true;
  const ErasedSpans erased = fleet_.erased().of(context_.led(append.lane), append.key);
  if (erased.empty()) return true;
  if (append.stream == state_stream) return screen_report(append, erased);
  if (append.report_note.empty()) {
    if (screen_record(append, erased)) return true;
    context_.units.accept(append.reply);
    return false;
  }

  // A joined report is one sample. Without an array, the time that it states is the record's too.
  const storage::MessageView& message = append.message.message->view();
  const BatchSample sample{ReportHead::decode(append.report_note).evidence, message.payload};
  const bool is_report_erased = is_erased_sample(sample, message.stamp.received_at, erased);
  const bool is_plain = message.properties.empty() && !message.payload.contains('[');
  if (!is_report_erased && is_plain && sample.evidence.source == TimeSource::device_clock)
    return true;
  const WallMillis measured_at = sample.evidence.measured_at;
  const bool has_record = screen_record(append, erased);
  if (has_record && !is_report_erased) return true;
  drop_samples(take_report(append), measured_at, true);
  append.reply = half_of(append.reply);
  if (!has_record) context_.units.accept(append.reply);
  return has_record;
}

bool UploadScreen::screen_report(hop::StreamAppend& report, const ErasedSpans& erased) {
  const storage::MessageRef message = report.message.message;
  const storage::MessageView& view = message->view();
  ReportHead head = ReportHead::decode(report.note_text);
  if (head.kind == ReportHead::Kind::lost) return true;
  std::vector<BatchSample> samples{{head.evidence, view.payload}};
  if (head.kind == ReportHead::Kind::batch) samples = decode_batch(view.payload);
  WallMillis newest = 0;
  const std::size_t dropped = std::erase_if(samples, [&](const BatchSample& each) {
    if (!is_erased_sample(each, view.stamp.received_at, erased)) return false;
    newest = each.evidence.measured_at;
    return true;
  });
  if (dropped == 0) return true;
  drop_samples(report, newest, samples.empty());
  if (samples.empty()) return false;
  head.evidence.measured_at = samples.front().evidence.measured_at;
  report.note_text = head.encode(parse_note_text(report.note_text).source);
  report.message.message = with_payload(message, encode_batch(samples));
  return true;
}

bool UploadScreen::screen_record(hop::StreamAppend& record, const ErasedSpans& erased) {
  if (!is_erased(record, record.message.message, erased)) return true;
  ++context_.counters.erased_reports;
  withdraw_retained(record.message.message);
  for (const BytesView split : batch_arrays(record, context_.settings.rules)) {
    if (storage::MessageRef rest = keep_elements(record, split, erased)) {
      record.message.message = std::move(rest);
      return true;
    }
  }
  return false;
}

bool UploadScreen::is_erased(const hop::StreamAppend& record, const storage::MessageRef& message,
                             const ErasedSpans& erased) {
  const RuleSnapshot& rules = context_.settings.rules;
  if (!matcher_ || rules_version_ != rules.version)
    matcher_.emplace(storage::ErasureScope{}, rules);
  rules_version_ = rules.version;
  storage::StreamRow row{record.key, 0, record.note, record.note_text,
                         storage::Message::encoded_of(message)};
  const auto note = static_cast<StreamNote>(record.note);
  if (note == StreamNote::paced || note == StreamNote::redriven) {
    const BytesView split = split_of(note, record.note_text);
    row.note = static_cast<std::uint8_t>(split.empty() ? StreamNote::none : StreamNote::envelope);
    row.note_text = text_of(parse_note_text(record.note_text).rule, SplitNote{split});
  }
  return std::ranges::any_of(matcher_->times_of(record.key, record.stream, row, message->view()),
                             [&](const auto& times) { return overlaps_erased(erased, times); });
}

// Each element is dated in a batch of its own, so the rules read it as they read the whole.
storage::MessageRef UploadScreen::keep_elements(const hop::StreamAppend& record, BytesView split,
                                                const ErasedSpans& erased) {
  const storage::MessageRef& message = record.message.message;
  const BytesView payload = message->view().payload;
  // The note of a redriven copy names its parts by their numbers.
  if (static_cast<StreamNote>(record.note) == StreamNote::redriven ||
      judge_envelope(payload, split) != Envelope::good)
    return nullptr;
  std::vector<BytesView> elements;
  const BytesView array = each_part(payload, split, [&](const Bytes&, BytesView element) {
    elements.push_back(element);
    return true;
  });
  const auto with_elements = [&](BytesView list) {
    const auto first = static_cast<std::size_t>(array.data() - payload.data()) + 1;
    return with_payload(message, Bytes{payload}.replace(first, array.size() - 2, list));
  };
  Bytes kept;
  for (const BytesView each : elements) {
    if (!is_erased(record, with_elements(each), erased))
      kept.append(kept.empty() ? "" : ",").append(each);
  }
  return kept.empty() ? nullptr : with_elements(kept);
}

// A guard must not rely on the older values that the samples would have replaced.
void UploadScreen::drop_samples(const hop::StreamAppend& report, WallMillis newest,
                                bool has_lost_all) {
  ++context_.counters.erased_reports;
  withdraw_retained(report.message.message);
  fleet_.flush();
  UnitDraft unit{context_.units};
  fleet_.states().note_unmerged(report, newest, unit);
  if (has_lost_all) return fleet_.states().acknowledge(report, unit);
  unit.submit(false);
}

// The retained message has gone straight to its topic's shard, which does not know the ranges.
void UploadScreen::withdraw_retained(const storage::MessageRef& message) {
  if (!message->view().retain) return;
  const std::uint16_t shard =
      context_.settings.shard_of_lane(cluster::lane_of(message->view().topic));
  context_.output.hops.here()[shard].emplace_back(
      hop::RetainedPut{Carried{with_payload(message, "")}, {}, Repeat::none, true});
}

}  // namespace naru::broker
