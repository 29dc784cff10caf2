// broker/fleet/distance/sample_sequence.cpp
#include "broker/fleet/distance/sample_sequence.hpp"

#include <algorithm>
#include <tuple>

#include "broker/fleet/device/geo_position.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::broker {

std::optional<std::uint8_t> SampleSequence::number_of(const Bytes& path) {
  auto known = std::ranges::find(paths_, path);
  if (known == paths_.end()) {
    const bool is_read =
        set_->is_input(set_->trips().front(), path) || position_field(path) != PositionField::none;
    if (!is_read || paths_.size() > UINT8_MAX) return std::nullopt;
    known = paths_.insert(known, path);
  }
  return static_cast<std::uint8_t>(known - paths_.begin());
}

void SampleSequence::add(const TimedSample& sample) {
  if (is_full()) return;
  encoded_.clear();
  ByteWriter writer{encoded_};
  for (const StateLeaf& leaf : sample.values) {
    const std::optional<std::uint8_t> number = number_of(leaf.path);
    if (!number || encoded_.size() + leaf.value.size() > state_bytes_max) continue;
    writer.u8(*number);
    writer.block(leaf.value);
  }
  has_device_times_ = has_device_times_ || sample.is_device_time;
  Entry entry{sample.at, 0, static_cast<std::uint16_t>(encoded_.size()), sample.is_device_time};
  if (!entries_.empty() && values_of(entries_.back()) == encoded_) {  // As for a parked car.
    entry.position = entries_.back().position;
  } else {
    if (chunks_.empty() || chunks_.back().size() + encoded_.size() >= chunk_bytes)
      chunks_.emplace_back();
    entry.position =
        static_cast<std::uint32_t>((chunks_.size() - 1) * chunk_bytes + chunks_.back().size());
    chunks_.back() += encoded_;
  }
  entries_.push_back(entry);
}

bool SampleSequence::is_full() const {
  return chunks_.size() * chunk_bytes + entries_.size() * sizeof(Entry) > bytes_max;
}

BytesView SampleSequence::values_of(const Entry& entry) const {
  return BytesView{chunks_[entry.position / chunk_bytes]}.substr(entry.position % chunk_bytes,
                                                                 entry.size);
}

void SampleSequence::decode(const Entry& entry, StateLeaves& values) const {
  std::size_t count = 0;
  for (ByteReader in{values_of(entry)}; !in.done(); ++count) {
    if (count == values.size()) values.emplace_back();
    values[count].path = paths_[in.u8()];
    values[count].value = in.block();
  }
  values.resize(count);
}

// A time of receipt orders samples only to the millisecond, so those keep the order of arrival.
bool SampleSequence::is_before(const Entry& a, const Entry& b) const {
  if (a.at != b.at || !a.is_device_time || !b.is_device_time)
    return std::tie(a.at, a.is_device_time, a.position) <
           std::tie(b.at, b.is_device_time, b.position);
  if (values_of(a) == values_of(b)) return false;
  StateLeaves first, second;
  decode(a, first);
  decode(b, second);
  const auto content = [](const StateLeaf& leaf) { return std::tie(leaf.path, leaf.value); };
  return std::ranges::lexicographical_compare(first, second, {}, content, content);
}

void SampleSequence::sort() {
  // A will or a note of presence does not show how far a device has uploaded its dated samples.
  std::erase_if(entries_, [this](const Entry& each) {
    return has_device_times_ && !each.is_device_time && each.size == 0;
  });
  const auto order = [this](const Entry& a, const Entry& b) { return is_before(a, b); };
  if (!std::ranges::is_sorted(entries_, order)) std::ranges::sort(entries_, order);
  const auto repeats = std::ranges::unique(entries_, [this](const Entry& a, const Entry& b) {
    return a.at == b.at && values_of(a) == values_of(b);
  });
  entries_.erase(repeats.begin(), repeats.end());
}

bool SampleSequence::next(TimedSample& sample) {
  if (next_ == entries_.size()) return false;
  const Entry& entry = entries_[next_++];
  sample.at = entry.at;
  sample.is_device_time = entry.is_device_time;
  decode(entry, sample.values);
  return true;
}

}  // namespace naru::broker
