// broker/replication/host/beat_table.cpp
#include "broker/replication/host/beat_table.hpp"

#include <algorithm>

namespace naru::broker {
namespace {

using cluster::raft::Append, cluster::raft::AppendResponse, cluster::raft::Entry;

// Further entries go in ordinary frames, which ReplicationHost::has_room() limits.
constexpr std::size_t beat_bytes = std::size_t{512} << 10;

bool read_append(Decoder& decode, const peer::Beat& beat, const std::vector<SharedBatch>& batches,
                 Append& append) {
  std::size_t count = 0;
  decode(append.term, append.previous, append.commit, append.last, append.replicated, count);
  for (; count != 0; --count) {
    BatchSlice slice;
    decode(slice);
    cluster::raft::EntryData data = slice.in(batches);
    if (!decode.ok() || !data) return false;
    append.entries.push_back({append.term, beat.batches[slice.batch].time, std::move(data), {}});
  }
  return true;
}

}  // namespace

bool BeatWriter::add(cluster::GroupId group, const cluster::raft::Message& message,
                     std::span<const SharedBatch> fresh) {
  if (const auto* const response = std::get_if<AppendResponse>(&message)) {
    if (response->result != AppendResponse::Result::synced || response->catches_up_at != 0)
      return false;
    Encoder{beat_.rows}(2U * group + 1, response->term, response->index);
    return true;
  }
  const auto* const append = std::get_if<Append>(&message);
  std::size_t bytes = 0;
  if (append != nullptr && !append->entries.empty()) {
    for (const peer::Beat::Batch& each : beat_.batches) bytes += each.packed->size();
  }
  // An Append with an attachment must directly follow the payload that it names.
  const auto is_fresh = [&](const Entry& entry) {
    return entry.term == append->term && !entry.attachment && bytes < beat_bytes &&
           std::ranges::any_of(
               fresh, [&](const SharedBatch& each) { return each.get() == entry.data.batch(); });
  };
  if (append == nullptr || !std::ranges::all_of(append->entries, is_fresh)) return false;
  add_append(group, *append);
  return true;
}

void BeatWriter::add_append(cluster::GroupId group, const Append& append) {
  Encoder encode{beat_.rows};
  encode(2U * group, append.term, append.previous, append.commit, append.last, append.replicated,
         append.entries.size());
  for (const Entry& entry : append.entries) {
    const SharedBytes& packed = entry.data.batch()->packed;
    const auto known = std::ranges::find(beat_.batches, packed, &peer::Beat::Batch::packed);
    const auto batch = static_cast<std::size_t>(known - beat_.batches.begin());
    if (known == beat_.batches.end()) beat_.batches.push_back({entry.time, packed});
    encode(BatchSlice{batch, entry.data.offset(), entry.data->size()});
  }
}

void BeatWriter::clear() {
  beat_.batches.clear();
  beat_.rows.clear();
}

bool read_beat(const peer::Beat& beat,
               const std::function<void(cluster::GroupId, peer::Message&)>& visit) {
  std::vector<SharedBatch> batches;
  for (const peer::Beat::Batch& each : beat.batches) {
    if (!batches.emplace_back(unpack_batch(each.packed))) return false;
  }
  peer::Message message;
  for (Decoder decode{beat.rows}; !decode.empty();) {
    std::size_t head = 0;
    decode(head);
    if (head % 2 == 1) {
      auto& response = message.emplace<AppendResponse>();
      decode(response.term, response.index);
    } else if (!read_append(decode, beat, batches, message.emplace<Append>())) {
      return false;
    }
    if (!decode.ok() || head / 2 >= cluster::group_count) return false;
    visit(static_cast<cluster::GroupId>(head / 2), message);
  }
  return true;
}

}  // namespace naru::broker
