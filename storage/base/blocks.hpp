// storage/base/blocks.hpp
//
// Blocks is a list of byte strings in one piece, each with its length in front of it: thousands of
// them take a single allocation. They are read from the first to the last.
//
// Sans-IO. A value; one thread. Bounded by whoever adds to it.
#pragma once

#include <cstdint>

#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru {

// As ByteWriter::block(), for what write(out) appends. A block of 128 to 16,383 bytes is not moved.
template <class Write>
void emplace_block(Bytes& out, const Write& write) {
  constexpr std::size_t usual_length_bytes = 2;
  const std::size_t start = out.size();
  out.append(usual_length_bytes, '\0');
  write(out);
  Bytes length;
  ByteWriter{length}.leb(out.size() - start - usual_length_bytes);
  out.replace(start, usual_length_bytes, length);
}

class Blocks {
 public:
  void add(BytesView block) {
    ByteWriter{bytes_}.block(block);
    ++size_;
  }
  // Adds the block that write(Bytes&) appends to its argument.
  template <class Write>
  void emplace(const Write& write) {
    emplace_block(bytes_, write);
    ++size_;
  }
  void reserve(std::size_t bytes) { bytes_.reserve(bytes); }
  void clear() {
    bytes_.clear();
    size_ = 0;
  }
  std::size_t size() const { return size_; }
  BytesView bytes() const { return bytes_; }

  // From a count and what add() has written; `in` fails when they are not all there.
  void read(ByteReader& in) {
    const std::uint64_t count = in.leb();
    const BytesView all = in.rest();
    for (std::uint64_t i = 0; i < count && in.ok(); ++i) in.block();
    size_ = in.ok() ? static_cast<std::size_t>(count) : 0;
    bytes_.assign(all.substr(0, in.ok() ? all.size() - in.left() : 0));
  }

  // visit(BytesView) -> whether to go on. False: it said no.
  template <class Visit>
  bool each(const Visit& visit) const {
    ByteReader in{bytes_};
    while (!in.empty()) {
      if (!visit(in.block())) return false;
    }
    return true;
  }

 private:
  Bytes bytes_;
  std::size_t size_ = 0;
};

}  // namespace naru
