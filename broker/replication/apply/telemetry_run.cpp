// broker/replication/apply/telemetry_run.cpp
#include "broker/replication/apply/telemetry_run.hpp"

#include <map>
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t usual_run_records = 32;

}  // namespace

bool TelemetryRun::add(const storage::RecordView& record) {
  const bool is_taken =
      record.is<storage::StatesChanged>() ? add_changes(record) : add_append(record);
  if (is_taken) last_ = record.head;
  return is_taken;
}

bool TelemetryRun::add_changes(const storage::RecordView& record) {
  ByteReader in{record.fields};
  const std::uint64_t number = in.leb();
  const BytesView changes = in.block();
  if (!in.done()) return false;
  changes_.number = number;
  parts_.reserve(usual_run_records);
  parts_.push_back(changes);
  return true;
}

bool TelemetryRun::add_append(const storage::RecordView& record) {
  const auto append = storage::StreamAppendedView::of(record);
  storage::MessageView message;
  if (!append || append->once || !storage::decode_message(append->message, message) ||
      message.expires_at != 0)
    return false;
  appends_.reserve(usual_run_records);
  appends_.push_back({append->stream,
                      append->row,
                      append->key,
                      append->note_text,
                      {append->offset, append->sequence},
                      append->message.size(),
                      message.stamp.received_at,
                      message.origin,
                      message.qos != 0});
  return true;
}

const Bytes& TelemetryRun::join_changes() const {
  Bytes& joined = changes_.changes;
  if (!joined.empty()) return joined;
  std::size_t bytes = 0;
  for (const BytesView part : parts_) bytes += part.size();
  joined.reserve(bytes);
  for (const BytesView part : parts_) joined += part;
  return joined;
}

void TelemetryRun::write(storage::Batch& rows) const {
  std::size_t bytes = join_changes().size();
  for (const Append& each : appends_) bytes += each.row.size();
  rows.reserve(rows.size_bytes() + bytes / 2);
  std::map<BytesView, storage::StreamPacker> streams;
  for (const Append& each : appends_) {
    const auto found = streams.try_emplace(each.stream, rows, last_.lane, each.stream).first;
    found->second.add(each.place.offset, each.row);
  }
  for (auto& [name, packer] : streams) packer.flush();
  if (!changes_.changes.empty())
    rows.put(storage::Family::session, storage::state_changes_key(last_.lane, changes_.number),
             storage::pack_state_changes(changes_.changes));
}

void TelemetryRun::apply(LaneState& lane, RecentArrivals& arrivals, StoreMillis now) {
  for (const Append& each : appends_) {
    StreamLane& stream = lane.stream(each.stream);
    stream.apply(each.place, each.key, each.message_bytes, each.received_at);
    stream.date(each.place.offset, now);
    if (each.is_acknowledged)
      arrivals.add_record(lane.lane(), each.origin, each.stream, each.place.offset, each.note_text);
  }
  if (!join_changes().empty()) lane.devices().defer(std::move(changes_));
}

}  // namespace naru::broker
