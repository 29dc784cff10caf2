// broker/sink/encoding/thrift_writer.hpp
//
// ThriftWriter writes the part of Thrift's compact protocol that Parquet's metadata needs. Debian's
// Thrift library is not used, because it would install Qt on every node.
//
// No IO. Borrows the string. REQUIRES: a struct's field ids ascend by at most 15.
#pragma once

#include <vector>

#include "storage/base/byte_writer.hpp"

namespace naru::broker {

class ThriftWriter {
 public:
  enum class Type : std::uint8_t { i32 = 5, i64 = 6, binary = 8, list = 9, structure = 12 };

  // Begins the outermost struct.
  explicit ThriftWriter(Bytes& out) : out_(out) {}

  void i32(int id, std::int64_t value) { field(id, Type::i32).element(value); }
  void i64(int id, std::int64_t value) { field(id, Type::i64).element(value); }
  void binary(int id, BytesView value) { field(id, Type::binary).element(value); }
  void begin_struct(int id) { field(id, Type::structure).begin_element(); }
  // Exactly `size` elements must follow.
  void begin_list(int id, Type type, std::size_t size) {
    constexpr std::size_t short_size_max = 14;
    field(id, Type::list);
    put_header(size > short_size_max ? short_size_max + 1 : size, type);
    if (size > short_size_max) out_.leb(size);
  }
  void element(std::int64_t value) {
    out_.leb(static_cast<std::uint64_t>(value) << 1 ^ static_cast<std::uint64_t>(value >> 63));
  }
  void element(BytesView value) { out_.block(value); }
  void begin_element() { last_ids_.push_back(0); }  // Of a list of structs.
  void end_struct() {
    out_.u8(0);
    last_ids_.pop_back();
  }

 private:
  ThriftWriter& field(int id, Type type) {
    put_header(static_cast<std::size_t>(id - last_ids_.back()), type);
    last_ids_.back() = id;
    return *this;
  }
  void put_header(std::size_t number, Type type) {
    out_.u8(static_cast<std::uint8_t>(number << 4 | static_cast<std::size_t>(type)));
  }

  ByteWriter out_;
  std::vector<int> last_ids_{0};  // One for each open struct.
};

}  // namespace naru::broker
