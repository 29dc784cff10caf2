// broker/sink/delivery_mark.cpp
#include "broker/sink/delivery_mark.hpp"

#include <algorithm>
#include <charconv>

#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

// Returns no numbers if one of the words is not a number.
std::vector<std::uint64_t> parse_mark_numbers(BytesView text) {
  std::vector<std::uint64_t> numbers;
  while (!text.empty()) {
    const BytesView word = take_until(text, ' ');
    const auto [end, error] = std::from_chars(word.begin(), word.end(), numbers.emplace_back());
    if (error != std::errc{} || end != word.end()) return {};
  }
  return numbers;
}

}  // namespace

bool DeliveryMark::covers(const BatchItem& item) const {
  return item.place.rewind == rewind && item.place.offset < next && item.received_at <= latest &&
         std::ranges::count(rejected, item.place.offset) == 0;
}

void DeliveryMark::add(const BatchItem& item, bool is_rejected) {
  if (item.place.rewind != rewind) *this = {.rewind = item.place.rewind};
  const std::uint64_t offset = item.place.offset;
  const bool was_rejected = std::erase(rejected, offset) != 0 && item.received_at <= latest;
  if (!was_rejected) {
    if (offset < next) rejected.clear();
    next = offset + 1;
    latest = std::max(latest, item.received_at);
  }
  std::erase_if(rejected, [&](std::uint64_t each) { return each < item.committed; });
  if (is_rejected) rejected.push_back(offset);
}

Bytes DeliveryMark::text() const {
  Bytes out = std::to_string(next) + ' ' + std::to_string(latest);
  for (const std::uint64_t offset : rejected) out.append(" ").append(std::to_string(offset));
  if (rewind != 0) out.append(" r").append(std::to_string(rewind));
  return out;
}

std::optional<DeliveryMark> DeliveryMark::parse(BytesView text) {
  const std::vector<std::uint64_t> numbers = parse_mark_numbers(take_until(text, 'r'));
  const std::vector<std::uint64_t> id = parse_mark_numbers(text.empty() ? "0" : text);
  if (numbers.size() < 2 || id.size() != 1 || id[0] > rewind_id_max) return std::nullopt;
  return DeliveryMark{
      numbers[0], numbers[1], {numbers.begin() + 2, numbers.end()}, static_cast<RewindId>(id[0])};
}

boost::container::static_vector<MarkSource, 2> sources_of(const BatchItem& item) {
  boost::container::static_vector<MarkSource, 2> sources;
  sources.push_back(source_of(item));
  if (item.run != 0) sources.push_back(shared_source_of(item));
  return sources;
}

Bytes source_text(MarkSource source) {
  Bytes text = std::to_string(source.lane) + ' ' + std::to_string(source.node);
  if (source.run != 0) text.append(" ").append(std::to_string(source.run));
  return text;
}

std::optional<MarkSource> parse_source(BytesView text) {
  const std::vector<std::uint64_t> numbers = parse_mark_numbers(text);
  const bool has_run = numbers.size() == 3;
  if ((numbers.size() != 2 && !has_run) || numbers[0] >= cluster::lane_count) return std::nullopt;
  return MarkSource{static_cast<LaneId>(numbers[0]), numbers[1], has_run ? numbers[2] : 0};
}

bool is_covered(const DeliveryMarks& marks, const BatchItem& item) {
  const auto sources = sources_of(item);
  return std::any_of(sources.begin(), sources.end(), [&](const MarkSource& source) {
    const auto mark = marks.find(source);
    return mark != marks.end() && mark->second.covers(item);
  });
}

void skip_covered(const DeliveryMarks& marks, std::span<BatchItem> items) {
  for (BatchItem& item : items) {
    if (is_covered(marks, item)) item.fate = BatchItem::Fate::delivered;
  }
}

}  // namespace naru::broker
