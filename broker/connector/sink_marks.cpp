#include "broker/connector/sink_marks.hpp"

#include <array>
#include <charconv>

namespace naru::broker {

namespace {

void append_hex(Bytes& out, std::uint64_t number) {
  std::array<char, 16> digits{};
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), number, 16).ptr;
  out.append(digits.data(), end);
}

// Takes a number and what ends it off the front.
std::optional<std::uint64_t> take_hex(BytesView& text, char end) {
  std::uint64_t number = 0;
  const auto [at, fault] = std::from_chars(text.data(), text.data() + text.size(), number, 16);
  if (fault != std::errc{}) return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(at - text.data()));
  if (text.empty()) return end == ',' ? std::optional{number} : std::nullopt;
  if (text.front() != end || text.size() == 1) return std::nullopt;
  text.remove_prefix(1);
  return number;
}

}  // namespace

Bytes text_of(const SinkMarks& marks) {
  Bytes text;
  for (const auto& [lane, offset] : marks) {
    if (!text.empty()) text.push_back(',');
    append_hex(text, lane);
    text.push_back(':');
    append_hex(text, offset);
  }
  return text;
}

std::optional<SinkMarks> parse_marks(BytesView text) {
  SinkMarks marks;
  while (!text.empty()) {
    const auto lane = take_hex(text, ':');
    if (!lane || *lane >= cluster::lane_count) return std::nullopt;
    const auto offset = take_hex(text, ',');
    if (!offset || !marks.emplace(static_cast<LaneId>(*lane), *offset).second) return std::nullopt;
  }
  return marks;
}

}  // namespace naru::broker
