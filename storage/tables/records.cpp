#include "storage/tables/records.hpp"

#include "storage/base/tagged.hpp"

namespace naru::storage {

namespace {
constexpr std::uint8_t record_version = 1;
}  // namespace

void encode_record(const Record& record, Bytes& out) {
  out.assign({static_cast<char>(record_version), '\0'});
  encode_fields(record.head, out);
  out[1] = static_cast<char>(out.size() - 2);  // The head's length, which is below 128.
  encode_variant(record.body, out);
}

Bytes encode_record(const Record& record) {
  Bytes out;
  encode_record(record, out);
  return out;
}

bool decode_record(BytesView bytes, Record& record) {
  ByteReader in{bytes};
  if (in.u8() != record_version) return false;
  const BytesView head = in.block();
  return in.ok() && decode_fields(head, record.head) && decode_variant(in.rest(), record.body);
}

}  // namespace naru::storage
