// broker/rules/part_list.cpp
#include "broker/rules/part_list.hpp"

#include "broker/rules/expansion.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

constexpr BytesView part_list_mark = "only parts ";

}  // namespace

void append_part_list(Bytes& note_text, const PartList& parts) {
  if (!parts.empty()) note_text.append(": ").append(part_list_mark);
  for (std::size_t first = 0, last = 0; first < parts.size(); first = ++last) {
    while (last + 1 < parts.size() && parts[last + 1] == parts[last] + 1) ++last;
    note_text.append(first == 0 ? "" : ",").append(std::to_string(parts[first]));
    if (last != first) note_text.append("-").append(std::to_string(parts[last]));
  }
}

PartList parse_part_list(StreamNote note, BytesView note_text) {
  if (!is_dead(note) && note != StreamNote::redriven) return {};
  const NoteText after_sink = parse_note_text(parse_note_text(note_text).text);
  BytesView list = is_dead(note) ? after_sink.source : after_sink.text;
  if (!list.starts_with(part_list_mark)) return {};
  PartList parts;
  for (list.remove_prefix(part_list_mark.size()); !list.empty();) {
    BytesView range = take_until(list, ',');
    const auto first = parse_number<std::uint32_t>(take_until(range, '-')).value_or(0);
    const auto last = range.empty() ? first : parse_number<std::uint32_t>(range).value_or(0);
    if (first <= (parts.empty() ? 0 : parts.back()) || last < first || last > parts_max) return {};
    for (std::uint32_t part = first; part <= last; ++part) parts.push_back(part);
  }
  return parts;
}

}  // namespace naru::broker
