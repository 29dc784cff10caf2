#include "storage/tables/message.hpp"

#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::storage {

namespace {

constexpr std::uint8_t message_version = 1;
constexpr std::uint8_t retain_flag = 4;
// Everything but the four runs of bytes: two bytes, a u64, ten numbers.
constexpr std::size_t fixed_part_max = 2 + 8 + 10 * ByteWriter::leb_bytes_max;

// What ByteWriter does, at a place that has room for all of it: every publish to another shard or
// to disk comes through here.
char* put_byte(char* at, std::uint8_t value) {
  *at = static_cast<char>(value);
  return at + 1;
}

char* put_leb(char* at, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) at = put_byte(at, static_cast<std::uint8_t>(value | 0x80));
  return put_byte(at, static_cast<std::uint8_t>(value));
}

char* put_u64(char* at, std::uint64_t value) {
  for (int shift = 56; shift >= 0; shift -= 8) {
    at = put_byte(at, static_cast<std::uint8_t>(value >> shift));
  }
  return at;
}

char* put_bytes(char* at, BytesView value) { return at + value.copy(at, value.size()); }

char* put_block(char* at, BytesView value) { return put_bytes(put_leb(at, value.size()), value); }

}  // namespace

void encode_message(const MessageView& view, Bytes& out) {
  const std::size_t start = out.size();
  out.resize(start + fixed_part_max + view.sender.size() + view.topic.size() +
             view.properties.size() + view.payload.size());
  char* at = out.data() + start;
  at = put_byte(at, message_version);
  at = put_byte(at, static_cast<std::uint8_t>(view.qos | (view.retain ? retain_flag : 0)));
  at = put_leb(at, view.expires_at);
  at = put_u64(at, view.origin.node);
  at = put_leb(at, view.origin.incarnation);
  at = put_leb(at, view.origin.shard);
  at = put_leb(at, view.origin.number);
  at = put_leb(at, view.stamp.epoch);
  at = put_leb(at, view.stamp.publish);
  at = put_leb(at, view.stamp.received_at);
  at = put_block(at, view.sender);
  at = put_block(at, view.topic);
  at = put_block(at, view.properties);
  at = put_bytes(at, view.payload);
  out.resize(static_cast<std::size_t>(at - out.data()));
}

MessageRef Message::make(const MessageView& view) {
  Bytes encoded;
  encode_message(view, encoded);
  auto message = std::make_shared<Message>(Private{}, std::move(encoded));
  message->view_ = view;
  message->point_into_encoded();
  return message;
}

// The four runs of bytes are found from the end, by the sizes that the view still has.
void Message::point_into_encoded() {
  const BytesView all{encoded_};
  std::size_t at = all.size() - view_.payload.size();
  view_.payload = all.substr(at);
  for (BytesView* const run : {&view_.properties, &view_.topic, &view_.sender}) {
    const std::size_t size = run->size();
    at -= size;
    *run = all.substr(at, size);
    at -= ByteWriter::leb_size(size);
  }
}

MessageRef Message::decode(Bytes encoded) {
  auto message = std::make_shared<Message>(Private{}, std::move(encoded));
  return decode_message(message->encoded_, message->view_) ? message : nullptr;
}

bool decode_message(BytesView encoded, MessageView& view) {
  ByteReader in{encoded};
  if (in.u8() != message_version) return false;
  const std::uint8_t flags = in.u8();
  view.qos = flags & 3;
  view.retain = (flags & retain_flag) != 0;
  view.expires_at = in.leb();
  view.origin.node = in.u64();
  view.origin.incarnation = static_cast<std::uint32_t>(in.leb());
  view.origin.shard = static_cast<std::uint16_t>(in.leb());
  view.origin.number = in.leb();
  view.stamp.epoch = in.leb();
  view.stamp.publish = in.leb();
  view.stamp.received_at = in.leb();
  view.sender = in.block();
  view.topic = in.block();
  view.properties = in.block();
  view.payload = in.rest();
  return in.ok() && flags <= (retain_flag | 2) && view.qos <= 2;
}

}  // namespace naru::storage
