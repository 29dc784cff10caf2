// storage/base/archive.hpp
//
// One description of a structure's fields serves its encoding and its decoding: a structure has
// `template <class Archive> void fields(Archive& a) { a(first, second); }`, and what Encoder
// writes Decoder reads. Integers are LEB128, bytes carry their length, lists their count; an array
// of bytes is written as it is. Blocks is a list of bytes without an allocation for each.
//
// Sans-IO. Any thread; borrows its bytes. Decoder fails sticky and reserves no more than is left.
#pragma once

#include <array>
#include <concepts>
#include <optional>
#include <type_traits>
#include <vector>

#include "storage/base/blocks.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru {

class Encoder {
 public:
  explicit Encoder(Bytes& out) : writer_(out) {}

  template <class... Fields>
  void operator()(const Fields&... each) {
    (write(each), ...);
  }

 private:
  void write(const std::unsigned_integral auto& value) { writer_.leb(value); }
  template <class T>
    requires std::is_enum_v<T>
  void write(const T& value) {
    writer_.leb(static_cast<std::make_unsigned_t<std::underlying_type_t<T>>>(value));
  }
  void write(const Bytes& value) { writer_.block(value); }
  void write(const BytesView& value) { writer_.block(value); }
  void write(const Blocks& value) {
    writer_.leb(value.size());
    writer_.bytes(value.bytes());
  }
  void write(const SharedBytes& value) { writer_.block(value ? BytesView{*value} : BytesView{}); }
  template <std::size_t n>
  void write(const std::array<std::uint8_t, n>& value) {
    for (const std::uint8_t byte : value) writer_.u8(byte);
  }
  template <class T>
  void write(const std::vector<T>& list) {
    writer_.leb(list.size());
    for (const T& each : list) write(each);
  }
  template <class T>
  void write(const std::optional<T>& value) {
    writer_.u8(value ? 1 : 0);
    if (value) write(*value);
  }
  template <class T>
    requires std::is_class_v<T>
  void write(const T& structure) {
    const_cast<T&>(structure).fields(*this);
  }

  ByteWriter writer_;
};

class Decoder {
 public:
  explicit Decoder(BytesView bytes) : reader_(bytes) {}

  template <class... Fields>
  void operator()(Fields&... each) {
    (read(each), ...);
  }
  bool ok() const { return reader_.ok(); }
  bool done() const { return reader_.done(); }
  bool empty() const { return reader_.empty(); }

 private:
  void read(bool& value) { value = reader_.leb() != 0; }
  void read(std::unsigned_integral auto& value) {
    const std::uint64_t wide = reader_.leb();
    value = static_cast<std::remove_reference_t<decltype(value)>>(wide);
    if (value != wide) reader_.fail();
  }
  template <class T>
    requires std::is_enum_v<T>
  void read(T& value) {
    std::make_unsigned_t<std::underlying_type_t<T>> number{};
    read(number);
    value = static_cast<T>(number);
  }
  void read(Bytes& value) { value.assign(reader_.block()); }
  void read(Blocks& value) { value.read(reader_); }
  void read(SharedBytes& value) {
    const BytesView bytes = reader_.block();
    value = bytes.empty() ? nullptr : std::make_shared<const Bytes>(bytes);
  }
  template <std::size_t n>
  void read(std::array<std::uint8_t, n>& value) {
    for (std::uint8_t& byte : value) byte = reader_.u8();
  }
  template <class T>
  void read(std::vector<T>& list) {
    const std::uint64_t count = reader_.leb();
    if (count > reader_.left()) return reader_.fail();
    list.clear();
    list.reserve(static_cast<std::size_t>(count));
    for (std::uint64_t i = 0; i < count && reader_.ok(); ++i) read(list.emplace_back());
  }
  template <class T>
  void read(std::optional<T>& value) {
    value.reset();
    if (reader_.u8() == 1 && reader_.ok()) read(value.emplace());
  }
  template <class T>
    requires std::is_class_v<T>
  void read(T& structure) {
    structure.fields(*this);
  }

  ByteReader reader_;
};

template <class T>
void encode_fields(const T& structure, Bytes& out) {
  Encoder{out}(structure);
}

// False: the bytes are not exactly one.
template <class T>
bool decode_fields(BytesView bytes, T& structure) {
  Decoder decoder{bytes};
  decoder(structure);
  return decoder.done();
}

}  // namespace naru
