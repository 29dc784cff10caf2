// broker/sink/encoding/compressor.hpp
//
// Compressor makes one gzip member or one zstd frame of what is written to it.
//
// No IO. One thread at a time. Holds 64 KiB of input besides the library's own state.
#pragma once

#include <memory>

#include "broker/sink/file_compression.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

class Compressor {
 public:
  enum class Effort : std::uint8_t { fastest, usual };

  // With FileCompression::none the output is a copy of the input.
  Compressor(FileCompression compression, Effort effort);
  ~Compressor();
  Compressor(const Compressor&) = delete;
  Compressor& operator=(const Compressor&) = delete;

  void write(BytesView input, Bytes& out);
  // Appends the rest. The next write() begins a new member or frame.
  void finish(Bytes& out);

 private:
  struct Streams;
  void compress(BytesView input, bool is_last, Bytes& out);

  const FileCompression compression_;
  const std::unique_ptr<Streams> streams_;
  Bytes buffered_;  // Both libraries are faster with large pieces.
};

BytesView ending_of(FileCompression compression);  // ".gz", ".zst" or empty.

}  // namespace naru::broker
