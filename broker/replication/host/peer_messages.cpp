// broker/replication/host/peer_messages.cpp
#include "broker/replication/host/peer_messages.hpp"

#include <algorithm>

#include "broker/session/hop/node_mail.hpp"
#include "storage/base/tagged.hpp"

namespace naru::broker {

namespace peer {

void Frame::add(cluster::GroupId group, const Message& message) {
  messages.emplace([&](Bytes& out) {
    ByteWriter{out}.u16(group);
    encode_variant(message, out);
  });
}

// The length is computed first, so that the batches are copied only once.
Bytes encode_beat_frame(StoreMillis sent_at, const Beat& beat) {
  const auto block_bytes = [](std::size_t size) { return ByteWriter::leb_size(size) + size; };
  std::size_t length = sizeof(cluster::GroupId) + 1 + ByteWriter::leb_size(beat.batches.size()) +
                       block_bytes(beat.rows.size());
  for (const Beat::Batch& each : beat.batches)
    length += ByteWriter::leb_size(each.time) + block_bytes(each.packed->size());
  Bytes frame;
  frame.reserve(3 * ByteWriter::leb_bytes_max + length);
  Encoder{frame}(sent_at, 1U, length);
  ByteWriter{frame}.u16(cluster::cluster_log);
  ByteWriter{frame}.u8(static_cast<std::uint8_t>(Message{Beat{}}.index()));
  encode_fields(beat, frame);
  return frame;
}

bool decode_message(BytesView bytes, cluster::GroupId& group, Message& message) {
  ByteReader in{bytes};
  group = in.u16();
  if (!in.ok() || group >= cluster::group_count || !decode_variant(in.rest(), message)) {
    return false;
  }
  if (const auto* const describe = std::get_if<Describe>(&message)) {
    return describe->role.zone.size() <= cluster::zone_name_bytes;
  }
  const auto is_group = [](cluster::GroupId id) { return id < cluster::group_count; };
  if (const auto* const report = std::get_if<Report>(&message))
    return std::ranges::all_of(report->contacts, is_group, &Report::Contact::group);
  if (const auto* const rests = std::get_if<Rests>(&message))
    return std::ranges::all_of(rests->groups, is_group, &Rests::Group::group);
  const auto* const prefer = std::get_if<PreferLeader>(&message);
  const auto is_lane = [](cluster::LaneId lane) { return lane < cluster::lane_count; };
  if (const auto* const restart = std::get_if<RestartLanes>(&message))
    return std::ranges::all_of(restart->lanes, is_lane, &RestartLanes::Lane::lane);
  return prefer == nullptr || std::ranges::all_of(prefer->lanes, is_lane);
}

Bytes encode_leader_mail(const LeaderMessage& message) {
  mail::Leading leading;
  encode_variant(message, leading.message);
  return encode_mail(leading);
}

bool decode_leader_message(BytesView bytes, LeaderMessage& message) {
  if (!decode_variant(bytes, message)) return false;
  const auto* const claims = std::get_if<Claims>(&message);
  const auto is_valid = [](const Claim& each) { return each.group < cluster::group_count; };
  return claims == nullptr || std::ranges::all_of(claims->claims, is_valid);
}

}  // namespace peer

}  // namespace naru::broker
