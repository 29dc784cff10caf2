// cluster/wire/node_id.hpp
//
// Who a node is (a UUID made with its data directory: a wiped disk is another node) and which
// cluster it belongs to. All zeros are nobody.
//
// Sans-IO; values of 16 bytes. Any thread.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>

#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::cluster {

template <class Tag>
struct Uuid {
  static constexpr std::size_t size = 16;
  std::array<std::uint8_t, size> bytes{};

  auto operator<=>(const Uuid&) const = default;
  bool is_nobody() const { return *this == Uuid{}; }

  template <class Archive>
  void fields(Archive& a) {
    a(bytes);
  }
  void write(ByteWriter& out) const {
    out.bytes({reinterpret_cast<const char*>(bytes.data()), size});
  }
  static Uuid read(ByteReader& in) {
    Uuid id;
    const BytesView raw = in.bytes(size);
    if (raw.size() == size) std::memcpy(id.bytes.data(), raw.data(), size);
    return id;
  }
};

using NodeId = Uuid<struct NodeTag>;
using ClusterId = Uuid<struct ClusterTag>;

// 8-4-4-4-12 hexadecimal digits.
std::string uuid_text(const std::array<std::uint8_t, 16>& bytes);
template <class Tag>
std::string to_text(const Uuid<Tag>& id) {
  return uuid_text(id.bytes);
}

template <class Tag>
std::size_t hash_value(const Uuid<Tag>& id) {
  std::uint64_t halves[2];
  std::memcpy(halves, id.bytes.data(), id.size);
  return static_cast<std::size_t>((halves[0] ^ halves[1]) * 0x9e3779b97f4a7c15);
}

}  // namespace naru::cluster
