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
    search.copies.emplace(*identity, Copy{offset});
    ++copies_;
  };
  const auto reached =
      storage::scan_stream_step(store, {lane, stream_, search.next}, search.end, collect);
  if (!reached) return reached.error();
  search.next = *reached;
  return search.next == search.end;
}

bool ResendFilter::should_send(SinkPlace place, const storage::StreamRow& row) {
  if (!is_for_sink(static_cast<StreamNote>(row.note), row.note_text, sink_)) return false;
  const auto lane = lanes_.find(place.lane);
  if (lane == lanes_.end() || lane->second.copies.empty()) return true;
  const std::optional<Identity> identity = identify(row);
  if (!identity) return true;
  for (auto [each, end] = lane->second.copies.equal_range(*identity); each != end; ++each) {
    Copy& copy = each->second;
    if (copy.offset > place.offset && copy.replaces == 0) copy.replaces = place.offset;
    if (copy.replaces == place.offset) return false;
  }
  return true;
}

}  // namespace naru::broker
