// broker/sink/encoding/compressor.cpp
#include "broker/sink/encoding/compressor.hpp"

#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>

#include <array>

#include "storage/base/check.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t compressor_piece_bytes = std::size_t{64} << 10;

}  // namespace

struct Compressor::Streams {
  z_stream gzip{};
  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> zstd{nullptr, &ZSTD_freeCCtx};
  std::array<unsigned char, compressor_piece_bytes> output{};
};

Compressor::Compressor(FileCompression compression, Effort effort)
    : compression_(compression), streams_(std::make_unique<Streams>()) {
  const bool is_fastest = effort == Effort::fastest;
  if (compression == FileCompression::gzip) {
    constexpr int gzip_window = MAX_WBITS + 16, memory_level = 8;
    NARU_CHECK(deflateInit2(&streams_->gzip, is_fastest ? Z_BEST_SPEED : Z_DEFAULT_COMPRESSION,
                            Z_DEFLATED, gzip_window, memory_level, Z_DEFAULT_STRATEGY) == Z_OK);
  } else if (compression == FileCompression::zstd) {
    streams_->zstd.reset(ZSTD_createCCtx());
    NARU_CHECK(streams_->zstd != nullptr);
    ZSTD_CCtx_setParameter(streams_->zstd.get(), ZSTD_c_checksumFlag, 1);
    ZSTD_CCtx_setParameter(streams_->zstd.get(), ZSTD_c_compressionLevel,
                           is_fastest ? 1 : ZSTD_CLEVEL_DEFAULT);
  }
}

Compressor::~Compressor() {
  if (compression_ == FileCompression::gzip) deflateEnd(&streams_->gzip);
}

void Compressor::write(BytesView input, Bytes& out) {
  if (compression_ == FileCompression::none) return void(out += input);
  while (buffered_.size() + input.size() >= compressor_piece_bytes) {
    const std::size_t taken = compressor_piece_bytes - buffered_.size();
    compress(buffered_.append(input.substr(0, taken)), false, out);
    buffered_.clear();
    input.remove_prefix(taken);
  }
  buffered_ += input;
}

void Compressor::finish(Bytes& out) {
  if (compression_ != FileCompression::none) compress(buffered_, true, out);
  buffered_.clear();
}

void Compressor::compress(BytesView input, bool is_last, Bytes& out) {
  auto& output = streams_->output;
  const auto append = [&](std::size_t size) {
    out.append(reinterpret_cast<const char*>(output.data()), size);
  };
  if (compression_ == FileCompression::zstd) {
    ZSTD_inBuffer from{input.data(), input.size(), 0};
    for (bool is_done = false; !is_done;) {
      ZSTD_outBuffer to{output.data(), output.size(), 0};
      const std::size_t left = ZSTD_compressStream2(streams_->zstd.get(), &to, &from,
                                                    is_last ? ZSTD_e_end : ZSTD_e_continue);
      NARU_CHECK(ZSTD_isError(left) == 0);
      append(to.pos);
      is_done = is_last ? left == 0 : from.pos == from.size;
    }
    return;
  }
  z_stream& gzip = streams_->gzip;
  gzip.next_in = reinterpret_cast<const Bytef*>(input.data());
  gzip.avail_in = static_cast<uInt>(input.size());
  do {
    gzip.next_out = output.data();
    gzip.avail_out = static_cast<uInt>(output.size());
    NARU_CHECK(deflate(&gzip, is_last ? Z_FINISH : Z_NO_FLUSH) != Z_STREAM_ERROR);
    append(output.size() - gzip.avail_out);
  } while (gzip.avail_out == 0);
  if (is_last) deflateReset(&gzip);
}

BytesView ending_of(FileCompression compression) {
  if (compression == FileCompression::none) return "";
  return compression == FileCompression::gzip ? ".gz" : ".zst";
}

}  // namespace naru::broker
