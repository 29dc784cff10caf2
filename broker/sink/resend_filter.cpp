// broker/sink/resend_filter.cpp
#include "broker/sink/resend_filter.hpp"

#include <algorithm>
#include <bitset>

#include "broker/rules/stream_note.hpp"
#include "storage/tables/message.hpp"
#include "storage/tables/stream_scan.hpp"

namespace naru::broker {

std::optional<ResendFilter::Identity> ResendFilter::identify(const storage::StreamRow& row) {
  storage::MessageView message;
  if (!row.message || !storage::decode_message(*row.message, message)) return std::nullopt;
  message.expires_at = 0;  // Each node has its own store time.
  Bytes content;
  storage::encode_message(message, content);
  Encoder{content}(row.key, Bytes{split_of(static_cast<StreamNote>(row.note), row.note_text)});
  return Identity{message.origin.number, message.stamp.received_at, std::hash<Bytes>{}(content)};
}

void ResendFilter::on_lanes(const std::vector<SinkLane>& lanes) {
  std::bitset<cluster::lane_count> rewound;
  copies_ = 0;
  for (const SinkLane& each : lanes) {
    if (each.rewind == 0) continue;
    rewound.set(each.lane);
    Lane& lane = lanes_[each.lane];
    if (lane.rewind != each.rewind) lane = {each.rewind, each.end, start_of(each)};
    lane.end = each.end;
    lane.resend_end = std::min(lane.resend_end, lane.end);
    if (start_of(each) >= lane.resend_end) lane = {each.rewind};
    copies_ += lane.copies.size();
  }
  std::erase_if(lanes_, [&](const auto& each) { return !rewound.test(each.first); });
}

Result<bool> ResendFilter::read_ahead(const storage::KvStore& store, LaneId lane) {
  const auto found = lanes_.find(lane);
  if (found == lanes_.end()) return true;
  // Lanes are searched one after another, so that the first ones can be sent meanwhile.
  if (found->second.next < found->second.resend_end) {
    const auto first = std::ranges::find_if(
        lanes_, [](const auto& each) { return each.second.next < each.second.resend_end; });
    if (first != found) {
      const Result<bool> is_done = search_step(store, first->first, first->second);
      return is_done ? Result<bool>{false} : is_done;
    }
  }
  return search_step(store, lane, found->second);
}

Result<bool> ResendFilter::search_step(const storage::KvStore& store, LaneId lane, Lane& search) {
  const auto collect = [&](std::uint64_t offset, const storage::StreamRow& row) {
    search.next = offset + 1;  // No copy is collected twice after a read error.
    const auto note = static_cast<StreamNote>(row.note);
    if (note != StreamNote::redriven || !is_for_sink(note, row.note_text, sink_)) return;
    const std::optional<Identity> identity = identify(row);
    if (!identity || copies_ >= copies_max) return;
    PartList parts = parts_of(row);
    if (parts.empty()) parts.push_back(0);
    for (const std::uint32_t part : parts)
      search.copies.emplace(Piece{*identity, part}, Copy{offset});
    copies_ += parts.size();
  };
  const auto reached =
      storage::scan_stream_step(store, {lane, stream_, search.next}, search.end, collect);
  if (!reached) return reached.error();
  search.next = *reached;
  return search.next == search.end;
}

std::optional<ResendFilter::Identity> ResendFilter::identify_in(
    LaneId lane, const storage::StreamRow& row) const {
  const auto found = lanes_.find(lane);
  return found == lanes_.end() || found->second.copies.empty() ? std::nullopt : identify(row);
}

PartList ResendFilter::parts_of(const storage::StreamRow& row) const {
  const auto note = static_cast<StreamNote>(row.note);
  if (note != StreamNote::redriven || keeps_records_whole_) return {};
  return parse_part_list(note, row.note_text);
}

bool ResendFilter::claim_copy(SinkPlace place, const Piece& piece) {
  for (auto [each, end] = lanes_.at(place.lane).copies.equal_range(piece); each != end; ++each) {
    Copy& copy = each->second;
    if (copy.offset > place.offset && copy.replaces == 0) copy.replaces = place.offset;
    if (copy.replaces == place.offset) return true;
  }
  return false;
}

bool ResendFilter::should_send(SinkPlace place, const storage::StreamRow& row) {
  if (!is_for_sink(static_cast<StreamNote>(row.note), row.note_text, sink_)) return false;
  const std::optional<Identity> identity = identify_in(place.lane, row);
  return !identity || !claim_copy(place, {*identity, 0});
}

void ResendFilter::select_parts(SinkPlace place, const storage::StreamRow& row,
                                std::vector<SinkRecord>& parts) {
  if (parts.size() < 2) return;
  const PartList own = parts_of(row);
  const std::optional<Identity> identity = identify_in(place.lane, row);
  std::erase_if(parts, [&](const SinkRecord& each) {
    if (!own.empty() && !std::ranges::binary_search(own, each.part)) return true;
    return identity && claim_copy(place, {*identity, each.part});
  });
}

}  // namespace naru::broker
