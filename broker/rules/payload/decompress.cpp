// broker/rules/payload/decompress.cpp
//
// Each format is decompressed in one step into a buffer of the limit's size. Every thread keeps its
// buffer and the libraries' contexts, which cost more to set up than a small message does to read.
#include "broker/rules/payload/decompress.hpp"

#include <bit>
#include <memory>

#include <lz4frame.h>
#include <snappy.h>
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "storage/base/check.hpp"
#include "storage/base/crc32c.hpp"

namespace naru::broker {

namespace {

constexpr BytesView gzip_magic = "\x1f\x8b", zstd_magic = "\x28\xb5\x2f\xfd";
constexpr BytesView lz4_magic = "\x04\x22\x4d\x18", snappy_magic{"\xff\x06\0\0sNaPpY", 10};

// The unused part of the buffer.
struct Output {
  char* next;
  std::size_t capacity;

  void advance(std::size_t size) {
    next += size;
    capacity -= size;
  }
};

Error output_full() { return {Errc::no_space, {}}; }
Error truncated() { return {Errc::invalid, "the data is truncated"}; }

std::uint32_t little_endian(BytesView bytes) {
  std::uint32_t value = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i)
    value |= std::uint32_t{static_cast<std::uint8_t>(bytes[i])} << (8 * i);
  return value;
}

struct Inflater {
  static constexpr int gzip_or_zlib = 32;

  Inflater() {
    const int status = inflateInit2(&stream, MAX_WBITS + gzip_or_zlib);
    NARU_CHECK(status == Z_OK);
  }
  Inflater(const Inflater&) = delete;
  Inflater& operator=(const Inflater&) = delete;
  ~Inflater() { inflateEnd(&stream); }

  z_stream stream{};
};

// Each read_ function removes one member or frame from the front of `input`.
Result<void> read_gzip(BytesView& input, Output& output) {
  thread_local Inflater inflater;
  z_stream& stream = inflater.stream;
  inflateReset(&stream);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(input.data()));
  stream.avail_in = static_cast<uInt>(input.size());
  stream.next_out = reinterpret_cast<Bytef*>(output.next);
  stream.avail_out = static_cast<uInt>(output.capacity);
  const int status = inflate(&stream, Z_FINISH);
  input.remove_prefix(stream.total_in);
  output.advance(stream.total_out);
  if (status == Z_BUF_ERROR) return truncated();
  if (status != Z_STREAM_END)
    return Error{Errc::invalid, stream.msg != nullptr ? stream.msg : zError(status)};
  // Like gunzip, accept padding with zeros.
  if (input.find_first_not_of('\0') == BytesView::npos) input = {};
  return {};
}

// The output buffer is the window, so the window size that a frame declares allocates nothing.
Result<void> read_zstd(BytesView& input, Output& output) {
  thread_local const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context{ZSTD_createDCtx(),
                                                                                  ZSTD_freeDCtx};
  NARU_CHECK(context != nullptr);
  // This keeps payloads away from the library's decoders for the formats before zstd 0.8.
  const bool is_skippable =
      (little_endian(input.substr(0, 4)) & ZSTD_MAGIC_SKIPPABLE_MASK) == ZSTD_MAGIC_SKIPPABLE_START;
  if (!is_skippable && !input.starts_with(zstd_magic))
    return Error{Errc::invalid, "the frame header is missing"};
  const std::size_t frame = ZSTD_findFrameCompressedSize(input.data(), input.size());
  if (ZSTD_getErrorCode(frame) == ZSTD_error_srcSize_wrong) return truncated();
  if (ZSTD_isError(frame) != 0) return Error{Errc::invalid, ZSTD_getErrorName(frame)};
  const std::size_t size =
      ZSTD_decompressDCtx(context.get(), output.next, output.capacity, input.data(), frame);
  if (ZSTD_getErrorCode(size) == ZSTD_error_dstSize_tooSmall) return output_full();
  if (ZSTD_isError(size) != 0) return Error{Errc::invalid, ZSTD_getErrorName(size)};
  input.remove_prefix(frame);
  output.advance(size);
  return {};
}

// The context holds two blocks, each of at most 4 MiB.
Result<void> read_lz4(BytesView& input, Output& output) {
  thread_local std::unique_ptr<LZ4F_dctx, decltype(&LZ4F_freeDecompressionContext)> context{
      nullptr, LZ4F_freeDecompressionContext};
  if (!context) {
    LZ4F_dctx* created = nullptr;
    LZ4F_createDecompressionContext(&created, LZ4F_VERSION);
    NARU_CHECK(created != nullptr);
    context.reset(created);
  }
  std::size_t read = input.size(), written = output.capacity;
  const std::size_t status =
      LZ4F_decompress(context.get(), output.next, &written, input.data(), &read, nullptr);
  if (status != 0) context.reset();  // Nothing of an unfinished frame may reach the next payload.
  if (LZ4F_isError(status) != 0) return Error{Errc::invalid, LZ4F_getErrorName(status)};
  input.remove_prefix(read);
  output.advance(written);
  if (status != 0) return truncated();
  return {};
}

Result<void> read_raw_snappy(BytesView& input, Output& output) {
  std::size_t size = 0;
  if (!snappy::GetUncompressedLength(input.data(), input.size(), &size))
    return Error{Errc::invalid, "the length is missing"};
  if (size > output.capacity) return output_full();
  if (!snappy::RawUncompress(input.data(), input.size(), output.next))
    return Error{Errc::invalid, "the data is damaged or truncated"};
  input = {};
  output.advance(size);
  return {};
}

// See framing_format.txt in Snappy's source. The library itself has only the raw format.
Result<void> read_snappy_chunk(BytesView& input, Output& output) {
  constexpr std::uint8_t compressed = 0, stored = 1, first_skippable = 0x80;
  constexpr std::uint32_t checksum_mask = 0xa282ead8;
  const auto type = static_cast<std::uint8_t>(input.front());
  const std::size_t size = little_endian(input.substr(1, 3));
  if (input.size() < 4 + size) return truncated();
  const BytesView chunk = input.substr(4, size);
  input.remove_prefix(4 + size);
  if (type >= first_skippable) return {};
  if (type > stored || size < 4) return Error{Errc::invalid, "invalid chunk header"};
  BytesView data = chunk.substr(4);
  const char* const start = output.next;
  if (type == compressed) {
    if (auto read = read_raw_snappy(data, output); !read) return read;
  } else {
    if (data.size() > output.capacity) return output_full();
    output.advance(data.copy(output.next, data.size()));
  }
  const std::uint32_t checksum = crc32c({start, static_cast<std::size_t>(output.next - start)});
  if (std::rotr(checksum, 15) + checksum_mask != little_endian(chunk.substr(0, 4)))
    return Error{Errc::invalid, "incorrect checksum"};
  return {};
}

struct Codec {
  BytesView name;
  Result<void> (*read)(BytesView& input, Output& output);
  bool is_guess = false;  // Set if an uncompressed payload can start with the same bytes.
};

// RFC 1950, section 2.2.
bool has_zlib_header(BytesView payload) {
  if (payload.size() < 2) return false;
  const unsigned method = static_cast<std::uint8_t>(payload[0]);
  const unsigned flags = static_cast<std::uint8_t>(payload[1]);
  return (method & 0x8f) == Z_DEFLATED && (method << 8 | flags) % 31 == 0;
}

// zstd and LZ4 have the same skippable frames, so only the frame after one names the format.
BytesView after_skippable_frame(BytesView payload) {
  constexpr std::size_t head_bytes = 8;
  if (payload.size() < head_bytes || (little_endian(payload.substr(0, 4)) &
                                      ZSTD_MAGIC_SKIPPABLE_MASK) != ZSTD_MAGIC_SKIPPABLE_START)
    return payload;
  const std::size_t skipped = little_endian(payload.substr(4, 4));
  return payload.substr(head_bytes).substr(std::min(skipped, payload.size() - head_bytes));
}

std::optional<Codec> choose_codec(PayloadCompression compression, BytesView payload) {
  using enum PayloadCompression;
  const BytesView frames = after_skippable_frame(payload);
  const auto is = [&](PayloadCompression format, BytesView magic) {
    const BytesView start = format == zstd || format == lz4 ? frames : payload;
    return compression == format || (compression == automatic && start.starts_with(magic));
  };
  if (is(gzip, gzip_magic)) return Codec{"gzip", read_gzip};
  if (is(zstd, zstd_magic)) return Codec{"zstd", read_zstd};
  if (is(lz4, lz4_magic)) return Codec{"LZ4", read_lz4};
  if (is(snappy, snappy_magic))
    return Codec{"Snappy", payload.starts_with(snappy_magic) ? read_snappy_chunk : read_raw_snappy};
  if (compression == automatic && has_zlib_header(payload)) return Codec{"zlib", read_gzip, true};
  return std::nullopt;
}

// The buffer is not initialized, so only the pages that a payload has needed are resident.
char* thread_buffer(std::size_t size) {
  thread_local std::unique_ptr<char[]> buffer;
  thread_local std::size_t capacity = 0;
  if (size > capacity) {
    buffer = std::make_unique_for_overwrite<char[]>(size);
    capacity = size;
  }
  return buffer.get();
}

}  // namespace

Result<std::optional<Bytes>> decompress_payload(PayloadCompression compression, BytesView payload,
                                                std::size_t bytes_max) {
  const std::optional<Codec> codec = choose_codec(compression, payload);
  if (!codec || payload.empty()) return std::optional<Bytes>{};
  const auto too_large = [&] {
    return Error{Errc::no_space, "the " + Bytes{codec->name} + " payload expands to more than " +
                                     std::to_string(bytes_max) + " bytes"};
  };
  // Empty blocks take time and fill no buffer.
  if (payload.size() / 2 > bytes_max && !codec->is_guess)
    return Error{Errc::no_space, "the compressed payload has more than " +
                                     std::to_string(2 * bytes_max) + " bytes"};
  payload = payload.substr(0, 2 * bytes_max + 1);
  char* const buffer = thread_buffer(bytes_max + 1);
  Output output{buffer, bytes_max + 1};
  while (!payload.empty()) {
    const Result<void> read = codec->read(payload, output);
    if (output.capacity == 0) return too_large();
    if (read) continue;
    if (read.error().code == Errc::no_space) return too_large();
    if (codec->is_guess) return std::optional<Bytes>{};
    return Error{Errc::invalid,
                 "the payload is not valid " + Bytes{codec->name} + ": " + read.error().text};
  }
  return std::optional{Bytes{buffer, output.next}};
}

}  // namespace naru::broker
