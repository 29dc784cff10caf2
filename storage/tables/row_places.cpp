// storage/tables/row_places.cpp
#include "storage/tables/row_places.hpp"

#include <array>

#include "storage/base/byte_reader.hpp"

namespace naru::storage {

std::string place_of_row(Family family, BytesView key) {
  constexpr std::array<const char*, family_count_with_log> contents{
      "queued messages",
      "sessions and device states",
      "positions of sessions",
      "pending publishes",
      "retained messages",
      "commands",
      "streams and device states",
      "the node's own rows",
      "recent records and device states"};
  std::string place = contents.at(static_cast<std::size_t>(family));
  ByteReader in{key};
  const std::string lane = ", lane " + std::to_string(in.u16());
  if (family != Family::stream || !in.ok()) return place;
  const BytesView stream = in.bytes(in.u8());
  const std::uint8_t tag = in.u8();
  if (!in.ok() || tag == 'c') return place + lane;
  place = "stream " + Bytes{stream} + lane;
  return tag == 'r' ? place + ", near offset " + std::to_string(in.u64()) : place;
}

}  // namespace naru::storage
