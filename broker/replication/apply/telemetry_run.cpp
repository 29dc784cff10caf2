// broker/replication/apply/telemetry_run.cpp
#include "broker/replication/apply/telemetry_run.hpp"

#include <map>
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::broker {

bool TelemetryRun::add(const storage::RecordView& record) {
  const bool is_taken =
      record.is<storage::StatesChanged>() ? add_changes(record) : add_append(record);
  if (is_taken) heads_.push_back(record.head);
  return is_taken;
}

bool TelemetryRun::add_changes(const storage::RecordView& record) {
  ByteReader in{record.fields};
  const std::uint64_t number = in.leb();
  const BytesView changes = in.block();
  if (!in.done()) return false;
  changes_.number = number;
  changes_.changes += changes;
  return true;
}

bool TelemetryRun::add_append(const storage::RecordView& record) {
  const auto append = storage::StreamAppendedView::of(record);
  storage::MessageView message;
  if (!append || append->once || !storage::decode_message(append->message, message) ||
      message.expires_at != 0)
    return false;
  const auto slice = [&](BytesView part) {
    return Slice{bytes_.size() + static_cast<std::size_t>(part.data() - record.fields.data()),
                 part.size()};
  };
  appends_.push_back({slice(append->stream),
                      slice(append->row),
                      slice(append->key),
                      slice(append->note_text),
                      {append->offset, append->sequence},
                      append->message.size(),
                      message.stamp.received_at,
                      message.origin,
                      message.qos != 0});
  bytes_ += record.fields;
  return true;
}

void TelemetryRun::write(storage::Batch& rows, storage::Packing packing) const {
  const LaneId lane = heads_.front().lane;
  std::map<BytesView, storage::StreamPacker> streams;
  for (const Append& each : appends_) {
    const BytesView name = text(each.stream);
    const auto found = streams.try_emplace(name, rows, lane, name, packing).first;
    found->second.add(each.place.offset, text(each.row));
  }
  for (auto& [name, packer] : streams) packer.flush();
  if (!changes_.changes.empty())
    rows.put(storage::Family::session, storage::state_changes_key(lane, changes_.number),
             storage::pack_state_changes(changes_.changes, packing));
}

void TelemetryRun::apply(LaneState& lane, RecentArrivals& arrivals, StoreMillis now) const {
  for (const Append& each : appends_) {
    StreamLane& stream = lane.stream(text(each.stream));
    stream.apply(each.place, text(each.key), each.message_bytes, each.received_at);
    stream.date(each.place.offset, now);
    if (each.is_acknowledged)
      arrivals.add_record(lane.lane(), each.origin, text(each.stream), each.place.offset,
                          text(each.note_text));
  }
  if (!changes_.changes.empty()) lane.devices().defer(changes_);
}

}  // namespace naru::broker
