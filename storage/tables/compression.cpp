// storage/tables/compression.cpp
#include "storage/tables/compression.hpp"

#include <lz4.h>
#include <zstd.h>
#include <memory>
#include "storage/base/byte_reader.hpp"
#include "storage/base/check.hpp"

namespace naru::storage {

namespace {

std::optional<Bytes> decompress_lz4(BytesView compressed) {
  constexpr std::uint64_t ratio_max = 255;  // Of the LZ4 block format.
  ByteReader in{compressed};
  const std::uint64_t size = in.leb();
  if (in.empty() || size > compressible_bytes_max || size > ratio_max * in.left() ||
      in.left() > 2 * compressible_bytes_max)
    return std::nullopt;
  Bytes plain(static_cast<std::size_t>(size), '\0');
  const int read = LZ4_decompress_safe(&in.rest().front(), plain.data(),
                                       static_cast<int>(in.left()), static_cast<int>(size));
  if (read != static_cast<int>(size)) return std::nullopt;
  return plain;
}

}  // namespace

void append_zstd(BytesView plain, Bytes& out) {
  thread_local const std::shared_ptr<ZSTD_CCtx> context{ZSTD_createCCtx(), ZSTD_freeCCtx};
  NARU_CHECK(context && plain.size() <= compressible_bytes_max);
  const std::size_t start = out.size(), bound = ZSTD_compressBound(plain.size());
  out.resize(start + bound);
  const std::size_t written =
      ZSTD_compressCCtx(context.get(), &out[start], bound, plain.data(), plain.size(), 1);
  NARU_CHECK(ZSTD_isError(written) == 0);
  out.resize(start + written);
}

std::optional<Bytes> decompress_zstd(BytesView frame) {
  thread_local const std::shared_ptr<ZSTD_DCtx> context{ZSTD_createDCtx(), ZSTD_freeDCtx};
  NARU_CHECK(context != nullptr);
  const auto size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size > compressible_bytes_max) return std::nullopt;  // Its error codes are larger too.
  Bytes plain(static_cast<std::size_t>(size), '\0');
  if (ZSTD_decompressDCtx(context.get(), plain.data(), plain.size(), frame.data(), frame.size()) !=
      size)
    return std::nullopt;
  return plain;
}

Packing packing_of_row(BytesView value) {
  const auto first = static_cast<Packing>(ByteReader{value}.u8());
  return first == Packing::lz4 || first == Packing::zstd ? first : Packing::none;
}

std::optional<Bytes> unpack_bytes(Packing packing, BytesView packed) {
  return packing == Packing::zstd ? decompress_zstd(packed) : decompress_lz4(packed);
}

}  // namespace naru::storage
