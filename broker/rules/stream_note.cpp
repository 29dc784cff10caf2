#include "broker/rules/stream_note.hpp"

#include <algorithm>
#include <array>
#include <charconv>

namespace naru::broker {

namespace {

constexpr std::array<std::string_view, 12> note_names = {
    "none",      "key_missing", "not_json", "key_too_long", "too_many_keys", "wrong_type",
    "not_split", "envelope",    "refused",  "no_topic",     "paced",         "redriven"};

constexpr BytesView sink_mark = "sink ";
constexpr BytesView comma = ", ";

}  // namespace

std::string_view name(StreamNote note) {
  const auto place = static_cast<std::size_t>(note);
  return place < note_names.size() ? note_names[place] : "of a later release";
}

NoteText parse_note_text(BytesView note_text) {
  const std::size_t colon = note_text.find(": ");
  const BytesView source = note_text.substr(0, colon);
  const std::size_t mark = source.find_last_not_of("0123456789");
  // The notes of sinks and bridges have a space, and can end like a number of a key.
  const bool is_numbered = mark != BytesView::npos && mark + 1 < source.size() &&
                           source[mark] == '#' && source.find(' ') == BytesView::npos;
  return {is_numbered ? source.substr(0, mark) : source,
          colon == BytesView::npos ? BytesView{} : note_text.substr(colon + 2), source};
}

Bytes text_of(BytesView rule, const SplitNote& note) {
  Bytes text{rule};
  text += ": ";
  if (note.every != 0) text.append(std::to_string(note.every)).append(" ");
  return text.append(note.split);
}

SplitNote parse_split_note(StreamNote note, BytesView note_text) {
  SplitNote parsed{parse_note_text(note_text).text};
  if (note == StreamNote::redriven) return {parse_note_text(parsed.split).source};
  if (note != StreamNote::paced) return parsed;
  const char* const end = parsed.split.data() + parsed.split.size();
  const char* const stop = std::from_chars(parsed.split.data(), end, parsed.every).ptr;
  parsed.split.remove_prefix(std::min<std::size_t>(
      static_cast<std::size_t>(stop - parsed.split.data()) + 1, parsed.split.size()));
  return parsed;
}

Bytes text_of(const SinkNote& note) {
  Bytes text{sink_mark};
  text.append(note.sink).append(comma).append(note.stream);
  if (!note.split.empty()) text.append(comma).append(note.split);
  return text;
}

std::optional<SinkNote> parse_sink_note(BytesView rule) {
  const std::size_t first = rule.find(comma);
  if (!rule.starts_with(sink_mark) || first == BytesView::npos) return std::nullopt;
  SinkNote note{rule.substr(sink_mark.size(), first - sink_mark.size()), {}, {}};
  rule.remove_prefix(first + comma.size());
  const std::size_t second = rule.find(comma);
  note.stream = rule.substr(0, second);
  if (second != BytesView::npos) note.split = rule.substr(second + comma.size());
  return note;
}

BytesView split_of(StreamNote note, BytesView note_text) {
  const bool may_split =
      note == StreamNote::envelope || note == StreamNote::paced || note == StreamNote::redriven;
  return may_split ? parse_split_note(note, note_text).split : BytesView{};
}

bool is_for_sink(StreamNote note, BytesView note_text, BytesView sink) {
  return note != StreamNote::redriven ||
         parse_note_text(note_text).rule == Bytes{sink_mark}.append(sink);
}

}  // namespace naru::broker
