#include "cluster/lanes/move_messages.hpp"

#include <algorithm>

#include "storage/base/tagged.hpp"

namespace naru::cluster::move {
namespace {

constexpr char move_format = 1;

bool is_valid(const Cargo& cargo) {
  return !cargo.lanes.empty() && cargo.lanes.size() == cargo.terms.size() &&
         std::ranges::adjacent_find(cargo.lanes, std::greater_equal{}) == cargo.lanes.end() &&
         cargo.lanes.back() < lane_count && cargo.from != cargo.to &&
         std::ranges::none_of(cargo.terms, [](std::uint32_t term) { return term < 2; });
}

}  // namespace

Bytes encode_message(const Message& message) {
  Bytes bytes{move_format};
  ByteWriter{bytes}.u64(message.number);
  encode_variant(message.word, bytes);
  return bytes;
}

bool decode_message(BytesView bytes, Message& message) {
  ByteReader in{bytes};
  if (in.u8() != move_format) return false;
  message.number = in.u64();
  if (!in.ok() || !decode_variant(in.rest(), message.word)) return false;
  return std::visit(
      [](const auto& word) {
        if constexpr (requires { word.cargo; }) return is_valid(word.cargo);
        return true;
      },
      message.word);
}

Bytes encode_kept(const Kept& kept) {
  if (kept == Kept{}) return {};
  Bytes bytes{move_format};
  encode_fields(kept, bytes);
  return bytes;
}

bool decode_kept(BytesView bytes, Kept& kept) {
  kept = {};
  if (bytes.empty()) return true;
  return bytes[0] == move_format && decode_fields(bytes.substr(1), kept) &&
         (!kept.given || is_valid(*kept.given)) && (!kept.taken || is_valid(*kept.taken));
}

}  // namespace naru::cluster::move
