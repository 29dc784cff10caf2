// test/fuzz/record_fuzz.cpp
//
// Goal: no bytes make the decoders of stored rows, records and hops read out of bounds, and what
// decodes encodes to something that decodes to the same.
// Method: the first byte chooses the decoder, the rest is its input.

#include <cstddef>
#include <cstdint>
#include <iterator>

#include "broker/session/hop/hop.hpp"
#include "broker/session/hop/missed_report.hpp"
#include "broker/stream/offset_gaps.hpp"
#include "storage/base/check.hpp"
#include "storage/base/tagged.hpp"
#include "storage/kv/torn_tail.hpp"
#include "storage/tables/compression.hpp"
#include "storage/tables/journal.hpp"
#include "storage/tables/message.hpp"
#include "storage/tables/meta.hpp"
#include "storage/tables/records.hpp"
#include "storage/tables/retained.hpp"
#include "storage/tables/row_tails.hpp"
#include "storage/tables/schema.hpp"

namespace naru::storage {
namespace {

template <class Row, auto decode = decode_row<Row>, auto encode = encode_row<Row>>
void row(BytesView bytes) {
  Row decoded;
  if (!decode(bytes, decoded)) return;
  const Bytes once = encode(decoded);
  Row again;
  NARU_CHECK(decode(once, again));
  NARU_CHECK(encode(again) == once);
}

template <class Variant>
void variant(BytesView bytes) {
  Variant decoded;
  if (!decode_variant(bytes, decoded)) return;
  Bytes once;
  encode_variant(decoded, once);
  Variant again;
  NARU_CHECK(decode_variant(once, again));
  Bytes twice;
  encode_variant(again, twice);
  NARU_CHECK(once == twice);
}

void message(BytesView bytes) {
  const MessageRef decoded = Message::decode(Bytes{bytes});
  if (!decoded) return;
  const MessageRef again = Message::make(decoded->view());
  NARU_CHECK(again->view().topic == decoded->view().topic);
  NARU_CHECK(again->view().payload == decoded->view().payload);
  NARU_CHECK(again->view().properties == decoded->view().properties);
}

void journal(BytesView bytes) {
  JournalEntry entry;
  const bool known = decode_journal_entry(bytes, entry);
  const BytesView alone = journal_message(bytes);
  if (known) NARU_CHECK(alone == (entry.lender == 0 ? entry.message : ""));
}

void retained(BytesView bytes) {
  const RetainedRow decoded = read_retained(bytes);
  NARU_CHECK(!decoded.is_clear || !decoded.message);
}

void gaps(BytesView bytes) {
  const auto decoded = broker::OffsetGaps::parse(bytes);
  if (!decoded) return;
  NARU_CHECK(broker::OffsetGaps::parse(decoded->text())->text() == decoded->text());
  NARU_CHECK(decoded->next(decoded->floor()) >= decoded->floor());
}

void write_ahead_log(BytesView bytes) {
  const LogScan scan = scan_log(bytes);
  NARU_CHECK(scan.valid_bytes <= bytes.size());
  NARU_CHECK(scan_log(bytes.substr(0, scan.valid_bytes)).valid_bytes == scan.valid_bytes);
}

void tail_block(BytesView bytes) {
  decompress_zstd(bytes);
  RowTails tails;
  if (!tails.apply(bytes)) return;
  Batch packs;
  Bytes removal;
  tails.pack_from({}, SIZE_MAX, packs, removal);
  NARU_CHECK(tails.apply(removal) && tails.between(Family::stream, {}, {}).empty());
}

// Append only: the corpus names them by their place.
constexpr void (*decoders[])(BytesView) = {
    message,
    journal,
    retained,
    row<SessionRow>,
    row<CursorRow>,
    row<OutboxRow, decode_outbox, encode_outbox>,
    row<CommandRow, decode_command, encode_command>,
    row<StreamRow>,
    row<StreamMarked>,
    variant<Body>,
    variant<broker::Hop>,
    row<Record, decode_record, static_cast<Bytes (*)(const Record&)>(encode_record)>,
    row<FilterRow, decode_filter, encode_filter>,
    row<PaceRow>,
    row<NodeRow>,
    row<TimeRow>,
    row<StopRow>,
    row<ClockRow>,
    row<BridgesRow>,
    row<BridgeFiltersRow>,
    row<SecretRow>,
    row<PausedSinksRow>,
    row<RuleSwitchesRow>,
    row<broker::MissedReport>,
    gaps,
    write_ahead_log,
    tail_block,
};

}  // namespace
}  // namespace naru::storage

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using naru::storage::decoders;
  if (size == 0 || data[0] >= std::size(decoders)) return 0;
  decoders[data[0]]({reinterpret_cast<const char*>(data) + 1, size - 1});
  return 0;
}
