// broker/rules/report_head.cpp
#include "broker/rules/report_head.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "broker/rules/stream_note.hpp"
#include "broker/text/json/json_scan.hpp"
#include "storage/base/archive.hpp"

namespace naru::broker {
namespace {

constexpr char typed_head_mark = '\x01';  // A note of format version 3 has a digit in its place.

// This mark stands for the usual head, so that a rule with a short name needs no allocation for it.
constexpr BytesView usual_head_mark = "\x02";
const ReportHead usual_head{ReportHead::Kind::sample, Evidence::of_arrival()};

// In a batch, and in a note that was stored up to format version 3, a head is "TIME" or "TIME
// WORD".
struct ReleasedHead {
  BytesView word;
  ReportHead::Kind kind;
  TimeSource with_time, without_time;
};

constexpr auto released_heads = std::to_array<ReleasedHead>({
    {"", ReportHead::Kind::sample, TimeSource::device_clock, TimeSource::arrival},
    {" ahead", ReportHead::Kind::sample, TimeSource::clock_ahead, TimeSource::clock_ahead},
    {" untimed", ReportHead::Kind::sample, TimeSource::unknown, TimeSource::unknown},
    {" batch", ReportHead::Kind::batch, TimeSource::arrival, TimeSource::arrival},
    {" unmerged", ReportHead::Kind::lost, TimeSource::device_clock, TimeSource::unknown},
});

TimeSource source_in(const ReleasedHead& form, WallMillis time) {
  return time != 0 ? form.with_time : form.without_time;
}

Bytes released_text(const ReportHead& head) {
  const auto [time, source, may_be_repeat] = head.evidence;
  BytesView word = " untimed";
  for (const ReleasedHead& form : released_heads) {
    const bool is_sample = form.kind == ReportHead::Kind::sample;
    if (form.kind == head.kind && (!is_sample || source_in(form, time) == source)) word = form.word;
  }
  return std::to_string(time).append(word);
}

ReportHead parse_released_text(BytesView text) {
  WallMillis time = 0;
  const char* const end = std::from_chars(text.data(), text.data() + text.size(), time).ptr;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  const auto form = std::ranges::find(released_heads, text, &ReleasedHead::word);
  if (form == released_heads.end()) return {};
  return {form->kind, {time, source_in(*form, time)}};
}

}  // namespace

Bytes ReportHead::encode(BytesView rule) const {
  Bytes note{rule};
  note += ": ";
  if (*this == usual_head) return note += usual_head_mark;
  note += typed_head_mark;
  encode_fields(*this, note);
  return note;
}

ReportHead ReportHead::decode(BytesView note_text) {
  const BytesView text = parse_note_text(note_text).text;
  if (text == usual_head_mark) return usual_head;
  if (!text.starts_with(typed_head_mark)) return parse_released_text(text);
  ReportHead head;
  return decode_fields(text.substr(1), head) && head.kind <= Kind::lost ? head : ReportHead{};
}

Bytes encode_batch(std::span<const BatchSample> samples) {
  Bytes out = "[";
  for (const BatchSample& each : samples) {
    out.append(out.size() == 1 ? "[\"time: " : ",[\"time: ");
    out.append(released_text({ReportHead::Kind::sample, each.evidence}));
    out.append("\",").append(each.json).append("]");
  }
  return out + ']';
}

std::vector<BatchSample> decode_batch(BytesView payload) {
  using Kind = JsonSpan::Kind;
  if (!payload.starts_with('[') || !is_json(payload)) return {};
  std::vector<BatchSample> samples;
  JsonWalk walk{payload};
  for (JsonWalk::Entry each, note, values; walk.next(each);) {
    if (each.value.kind != Kind::array) return {};
    JsonWalk pair{each.value.raw};
    if (!pair.next(note) || !pair.next(values) || note.value.kind != Kind::text ||
        values.value.kind != Kind::object)
      return {};
    Bytes scratch;
    const ReportHead head = parse_released_text(parse_note_text(said(note.value, scratch)).text);
    samples.push_back({head.evidence, values.value.raw});
  }
  return samples;
}

}  // namespace naru::broker
