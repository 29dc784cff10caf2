#include "broker/sink/sink_marks.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "broker/text/take_until.hpp"

namespace naru::broker {

namespace {

void append_mark_number(Bytes& out, std::uint64_t number, int base = 16) {
  std::array<char, 16> digits{};
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), number, base).ptr;
  out.append(digits.data(), end);
}

// Takes a number and what ends it off the front.
std::optional<std::uint64_t> take_mark_number(BytesView& text, char end, int base = 16) {
  std::uint64_t number = 0;
  const auto [at, fault] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (fault != std::errc{}) return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(at - text.data()));
  if (text.empty()) return end == ',' ? std::optional{number} : std::nullopt;
  if (text.front() != end || text.size() == 1) return std::nullopt;
  text.remove_prefix(1);
  return number;
}

constexpr int rewound_marks_base = 36;

Bytes rewound_marks_text(const SinkMarks& marks) {
  Bytes text;
  std::size_t lanes = 0;
  for (const auto& [lane, mark] : marks) {
    for (; lanes <= lane; ++lanes) text.push_back(';');
    append_mark_number(text, mark.offset, rewound_marks_base);
    text.push_back(':');
    append_mark_number(text, mark.rewind, rewound_marks_base);
  }
  return text;
}

std::optional<SinkMarks> parse_rewound_marks(BytesView text) {
  SinkMarks marks;
  for (std::size_t lane = 0; !text.empty(); ++lane) {
    BytesView entry = take_until(text, ';');
    if (entry.empty()) continue;
    const auto offset = take_mark_number(entry, ':', rewound_marks_base);
    const auto rewind = take_mark_number(entry, ',', rewound_marks_base);
    if (lane >= cluster::lane_count || !offset || !rewind || *rewind > rewind_id_max ||
        !entry.empty())
      return std::nullopt;
    marks[static_cast<LaneId>(lane)] = {*offset, static_cast<RewindId>(*rewind)};
  }
  return marks;
}

}  // namespace

Bytes text_of(const SinkMarks& marks) {
  if (std::ranges::any_of(marks, [](const auto& each) { return each.second.rewind != 0; }))
    return rewound_marks_text(marks);
  Bytes text;
  for (const auto& [lane, mark] : marks) {
    if (!text.empty()) text.push_back(',');
    append_mark_number(text, lane);
    text.push_back(':');
    append_mark_number(text, mark.offset);
  }
  return text;
}

std::optional<SinkMarks> parse_marks(BytesView text) {
  if (text.starts_with(';')) return parse_rewound_marks(text.substr(1));
  SinkMarks marks;
  while (!text.empty()) {
    const auto lane = take_mark_number(text, ':');
    if (!lane || *lane >= cluster::lane_count) return std::nullopt;
    const auto offset = take_mark_number(text, ',');
    if (!offset || !marks.emplace(static_cast<LaneId>(*lane), SinkMark{*offset}).second)
      return std::nullopt;
  }
  return marks;
}

}  // namespace naru::broker
