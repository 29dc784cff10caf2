// broker/rules/report_note.cpp
#include "broker/rules/report_note.hpp"

#include <algorithm>
#include <charconv>

#include "broker/rules/stream_note.hpp"

namespace naru::broker {
namespace {

constexpr BytesView ahead_mark = " ahead", unmerged_mark = " unmerged";

}  // namespace

ReportNote ReportNote::of_time(double stated, WallMillis arrival) {
  return {static_cast<WallMillis>(std::max(1.0, std::min(stated, static_cast<double>(arrival)))),
          stated > static_cast<double>(arrival + clock_tolerance)};
}

ReportNote ReportNote::parse(BytesView note_text) {
  const BytesView words = parse_note_text(note_text).text;
  ReportNote note{0, words.ends_with(ahead_mark), words.ends_with(unmerged_mark)};
  std::from_chars(words.data(), words.data() + words.size(), note.time);
  return note;
}

Bytes ReportNote::text(BytesView rule) const {
  Bytes out = Bytes{rule} + ": " + std::to_string(time);
  if (is_unmerged) return out.append(unmerged_mark);
  return out.append(is_ahead ? ahead_mark : "");
}

}  // namespace naru::broker
