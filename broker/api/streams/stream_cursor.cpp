#include "broker/api/streams/stream_cursor.hpp"

#include "storage/base/base64.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"
#include "storage/base/crc32c.hpp"

namespace naru::broker {

namespace {

constexpr std::uint8_t cursor_version = 1;
constexpr std::uint8_t cursor_version_with_store = 2;
constexpr std::size_t checksum_size = 4;

static_assert(cluster::lane_count <= 256, "a lane is one byte in a token");

std::uint32_t checksum(BytesView stream, BytesView content) {
  return crc32c(content, crc32c(stream));
}

}  // namespace

StreamCursor in_store(StreamCursor cursor, std::uint32_t store) {
  if (cursor.store != 0 && store != 0 && cursor.store != store) cursor = {};
  cursor.store = store;
  return cursor;
}

Bytes encode_cursor(BytesView stream, const StreamCursor& cursor) {
  Bytes token;
  ByteWriter writer{token};
  writer.u8(cursor.store == 0 ? cursor_version : cursor_version_with_store);
  if (cursor.store != 0) writer.u32(cursor.store);
  for (std::size_t lane = 0; lane < cursor.next.size(); ++lane) {
    if (cursor.next[lane] == 1) continue;
    writer.u8(static_cast<std::uint8_t>(lane));
    writer.leb(cursor.next[lane]);
  }
  writer.u32(checksum(stream, token));
  return encode_base64url(token);
}

Result<StreamCursor> decode_cursor(BytesView stream, BytesView token) {
  const Error bad{
      Errc::invalid,
      "'" + Bytes{token.substr(0, 80)} + "' is not a valid position in stream " + Bytes{stream} +
          "; use earliest, latest, Unix milliseconds, or a cursor returned for this stream"};
  const auto bytes = decode_base64url(token);
  if (!bytes || bytes->size() < 1 + checksum_size) return bad;
  const BytesView content = BytesView{*bytes}.substr(0, bytes->size() - checksum_size);
  ByteReader end{BytesView{*bytes}.substr(content.size())};
  ByteReader in{content};
  if (end.u32() != checksum(stream, content)) return bad;
  StreamCursor cursor;
  const std::uint8_t version = in.u8();
  if (version == cursor_version_with_store) cursor.store = in.u32();
  if (version != cursor_version && cursor.store == 0) return bad;
  int last_lane = -1;
  while (!in.empty()) {
    const int lane = in.u8();
    const std::uint64_t next = in.leb();
    if (!in.ok() || lane <= last_lane || next <= 1) return bad;
    cursor.next[static_cast<std::size_t>(lane)] = next;
    last_lane = lane;
  }
  if (!in.ok()) return bad;
  return cursor;
}

}  // namespace naru::broker
