// broker/rules/report_note.cpp
#include "broker/rules/report_note.hpp"

#include <algorithm>
#include <charconv>

#include "broker/json/json_scan.hpp"
#include "broker/rules/stream_note.hpp"

namespace naru::broker {
namespace {

constexpr BytesView ahead_mark = " ahead", unmerged_mark = " unmerged";
constexpr BytesView untimed_mark = " untimed", batch_mark = " batch";

}  // namespace

ReportNote ReportNote::of_time(double stated, WallMillis arrival) {
  if (stated <= 0) return {.is_untimed = true};
  return {static_cast<WallMillis>(std::max(1.0, std::min(stated, static_cast<double>(arrival)))),
          stated > static_cast<double>(arrival + clock_tolerance)};
}

ReportNote ReportNote::parse(BytesView note_text) {
  const BytesView words = parse_note_text(note_text).text;
  if (words.empty()) return {};
  ReportNote note{0, words.ends_with(ahead_mark), words.ends_with(unmerged_mark),
                  words.ends_with(untimed_mark), words.ends_with(batch_mark)};
  std::from_chars(words.data(), words.data() + words.size(), note.time);
  return note;
}

Bytes ReportNote::text(BytesView rule) const {
  Bytes out = Bytes{rule} + ": " + std::to_string(time);
  if (is_unmerged) return out.append(unmerged_mark);
  if (is_batch) return out.append(batch_mark);
  if (is_untimed) return out.append(untimed_mark);
  return out.append(is_ahead ? ahead_mark : "");
}

Bytes encode_batch(std::span<const BatchSample> samples) {
  Bytes out = "[";
  for (const BatchSample& each : samples) {
    out.append(out.size() == 1 ? "[\"" : ",[\"").append(each.note.text("time"));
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
    samples.push_back({ReportNote::parse(said(note.value, scratch)), values.value.raw});
  }
  return samples;
}

}  // namespace naru::broker
