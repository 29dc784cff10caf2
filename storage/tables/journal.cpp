#include "storage/tables/journal.hpp"

#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"
#include "storage/kv/commit_unit.hpp"

namespace naru::storage {

Bytes journal_key(std::uint64_t number) {
  Bytes key;
  ByteWriter{key}.u64(number);
  return key;
}

std::uint64_t journal_number(BytesView key) { return ByteReader{key}.u64(); }

BytesView journal_message(BytesView value) {
  ByteReader in{value};
  if (in.u8() != whole_entry_version) return {};
  return in.block();
}

Result<MessageRef> read_lender(const KvStore& store, std::uint64_t number, Reach reach) {
  const auto row = store.get(Family::journal, journal_key(number), reach);
  if (!row) return row.error();
  return *row ? Message::decode(Bytes{journal_message(**row)}) : nullptr;
}

Result<MessageRef> read_journal_message(const KvStore& store, BytesView value, Reach reach) {
  ByteReader in{value};
  if (in.u8() != borrowing_entry_version) return Message::decode(Bytes{journal_message(value)});
  auto lender = read_lender(store, in.u64(), reach);
  if (!lender || !*lender) return lender;
  const BytesView head = in.block();
  return in.ok() ? Message::decode(Bytes{head}.append((*lender)->view().payload)) : nullptr;
}

bool decode_journal_entry(BytesView value, JournalEntry& entry) {
  ByteReader in{value};
  const std::uint8_t version = in.u8();
  entry.lender = version == borrowing_entry_version ? in.u64() : 0;
  if (version != whole_entry_version && entry.lender == 0) return false;
  entry.message = in.block();
  entry.parts.clear();
  if (!in.ok()) return false;
  Decoder decoder{in.rest()};
  while (decoder.ok() && !decoder.empty()) decoder(entry.parts.emplace_back());
  return decoder.ok();
}

}  // namespace naru::storage
