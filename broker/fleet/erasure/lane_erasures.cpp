// broker/fleet/erasure/lane_erasures.cpp
#include "broker/fleet/erasure/lane_erasures.hpp"

#include <algorithm>

#include "broker/fleet/erasure/later_trip.hpp"
#include "broker/mqtt/https_client_id.hpp"
#include "broker/rules/stream_note.hpp"
#include "broker/text/percent.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr std::uint8_t blank_note = 0xff;  // In place of a StreamNote.

struct StoredRecord {
  BytesView key;
  std::uint64_t sequence = 0, note = 0;
  BytesView note_text, message;
};

std::optional<StoredRecord> view_record(BytesView row) {
  ByteReader in{row};
  if (in.u8() != 1) return std::nullopt;
  const StoredRecord record{in.block(), in.leb(), in.leb(), in.block(), in.block()};
  return in.done() ? std::optional{record} : std::nullopt;
}

// Returns the device of a call below /v1/devices/ID/, so the record of an erasure itself has none.
Bytes audited_device(BytesView record) {
  constexpr BytesView member = R"("target":")", collection = "/v1/devices/";
  const std::size_t start = record.find(member);  // It precedes the request's body.
  if (start == BytesView::npos) return {};
  record.remove_prefix(start + member.size());
  if (!record.starts_with(collection)) return {};
  record.remove_prefix(collection.size());
  const std::size_t end = record.find_first_of("/?\"");
  if (end == BytesView::npos || record[end] != '/') return {};
  return percent_decode(record.substr(0, end)).value_or(Bytes{});
}

BytesView erased_device(const LaneErasures::Entry& entry) { return entry.erasure->scope.device; }

bool covers_position(const storage::StreamsErased& erasure, BytesView stream, std::uint64_t offset,
                     WallMillis received_at) {
  const auto found = std::ranges::find(erasure.streams, stream, &storage::ErasedStream::name);
  return found != erasure.streams.end() && offset < found->end &&
         (erasure.scope.contains(received_at) ||
          std::ranges::binary_search(found->offsets, offset));
}

}  // namespace

bool is_audit_record(const storage::MessageView& message) {
  return message.sender.empty() && message.topic == "$events/audit";
}

// A stream that has too many keys stores dead letters and events without one.
Bytes owner_of_record(BytesView key, const storage::MessageView& message) {
  if (is_audit_record(message)) return audited_device(message.payload);
  return Bytes{mqtt::device_of_sender(key.empty() ? message.sender : key)};
}

bool is_of_device(const storage::ErasureScope& scope, BytesView key,
                  const storage::MessageView& message) {
  return owner_of_record(key, message) == scope.device ||
         (scope.any_key && mqtt::device_of_sender(message.sender) == scope.device);
}

bool is_blank_record(BytesView row) {
  const std::optional<StoredRecord> record = view_record(row);
  return record && record->note == blank_note;
}

void LaneErasures::put(Entry entry) {
  remove(entry.erasure->id);
  const auto next = std::ranges::upper_bound(entries_, erased_device(entry), {}, erased_device);
  entries_.insert(next, std::move(entry));
  NARU_INVARIANT(std::ranges::is_sorted(entries_, {}, erased_device));  // blank() searches them.
}

void LaneErasures::remove(std::uint64_t id) {
  std::erase_if(entries_, [id](const Entry& each) { return each.erasure->id == id; });
}

std::optional<Bytes> LaneErasures::blank(BytesView stream, std::uint64_t offset,
                                         BytesView row) const {
  if (entries_.empty()) return std::nullopt;
  const std::optional<StoredRecord> record = view_record(row);
  storage::MessageView message;
  if (!record || record->note == blank_note || !storage::decode_message(record->message, message))
    return std::nullopt;
  storage::MessageRef redacted;
  const auto is_erased_with = [&](BytesView device) {
    return std::ranges::any_of(
        std::ranges::equal_range(entries_, device, {}, erased_device), [&](const Entry& each) {
          if (!is_of_device(each.erasure->scope, record->key, message) ||
              !covers_position(*each.erasure, stream, offset, message.stamp.received_at))
            return false;
          redacted = redact_later_trip(message, each.erasure->scope);
          return !redacted;
        });
  };
  if (!is_erased_with(owner_of_record(record->key, message)) &&
      !is_erased_with(mqtt::device_of_sender(message.sender))) {
    if (!redacted || redacted->view().properties == message.properties) return std::nullopt;
    return storage::encode_row(storage::StreamRow{
        Bytes{record->key}, record->sequence, static_cast<std::uint8_t>(record->note),
        Bytes{record->note_text}, storage::Message::encoded_of(redacted)});
  }
  message.topic = message.properties = message.payload = "";
  Bytes blanked = storage::encode_row(
      storage::StreamRow{Bytes{record->key}, record->sequence, blank_note,
                         Bytes{parse_note_text(record->note_text).source},
                         storage::Message::encoded_of(storage::Message::make(message))});
  NARU_INVARIANT(is_blank_record(blanked));  // Or readers would get it, and no scrub would end.
  return blanked;
}

}  // namespace naru::broker
