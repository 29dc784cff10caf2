#include "storage/tables/lane_reader.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

#include "storage/tables/journal.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::storage {
namespace {

constexpr Family families[] = {Family::session, Family::cursor, Family::inbound, Family::ledger,
                               Family::stream};

std::optional<Body> session_body(ByteReader key, BytesView value) {
  const std::uint8_t tag = key.u8();
  if (tag == 's') {
    SessionPut body;
    body.client_id = Bytes{key.rest()};
    if (decode_row(value, body.row)) return body;
  } else if (tag == 'd') {
    DevicePut body{key.u8(), Bytes{key.rest()}, Bytes{value}};
    if (key.ok()) return body;
  } else if (tag == 'x') {
    StatesChanged body{key.u64(), Bytes{value}};
    if (key.done()) return body;
  } else if (tag == 'f') {
    FiltersPut body{key.u64(), {{}}};
    body.filters.front().filter = Bytes{key.rest()};
    if (key.ok() && decode_filter(value, body.filters.front())) return body;
  }
  return std::nullopt;
}

std::optional<Body> cursor_body(ByteReader key, BytesView value) {
  CursorPut body{key.u64(), {}};
  if (key.done() && decode_row(value, body.cursor)) return body;
  return std::nullopt;
}

std::optional<Body> command_body(BytesView value) {
  CommandRow row;
  if (!decode_command(value, row)) return std::nullopt;
  if (row.group.empty()) return CommandPut{std::move(row)};
  return CommandPutIn{std::move(row)};
}

std::optional<Body> stream_body(ByteReader key, BytesView value) {
  const Bytes stream{key.bytes(key.u8())};
  const std::uint8_t tag = key.u8();
  if (!key.ok()) return std::nullopt;
  if (tag == 'c') return ConsumerPut{stream, Bytes{key.rest()}, Bytes{value}};
  if (tag == 'q') {
    PacePassed body{stream, Bytes{key.rest()}, 0};
    std::from_chars(value.data(), value.data() + value.size(), body.next);
    return body;
  }
  if (tag == 'm') {
    StreamMarked body;
    if (decode_row(value, body)) return body;
  } else if (tag == 'o') {
    TimeRunsPut body;
    if (decode_row(value, body)) return body;
  } else if (tag == 'e') {
    if (StreamDated body; decode_row(value, body)) return body;
  } else if (tag == 'n') {
    if (StreamSized body; decode_row(value, body)) return body;
  } else if (tag == 'p') {
    PacePut body{stream, Bytes{key.rest()}, {}};
    if (decode_row(value, body.row)) return body;
  } else if (tag == 'r') {
    StreamAppended body;
    body.stream = stream;
    body.offset = key.u64();
    if (key.done() && decode_row(value, body.row)) return body;
  }
  return std::nullopt;
}

Error unreadable(Family family, std::uint16_t lane) {
  return {Errc::corrupt, "lane " + std::to_string(lane) + " has a row in family " +
                             std::to_string(static_cast<unsigned>(family)) +
                             " that this release cannot read"};
}

}  // namespace

Body outbox_body(OutboxRow row, SharedBytes message) {
  if (row.kind != OutboxKind::delayed) return OutboxPut{std::move(row), std::move(message)};
  if (row.user) return DelayedPutAs{std::move(row), std::move(message)};
  return DelayedPut{std::move(row), std::move(message)};
}

std::optional<Body> body_of_row(Family family, BytesView whole_key, BytesView value) {
  if (family == Family::stream && parse_erasure_key(whole_key)) {
    if (StreamsErased body; decode_row(value, body)) return body;
    return std::nullopt;
  }
  ByteReader key{whole_key};
  key.u16();
  switch (family) {
    case Family::session: return session_body(key, value);
    case Family::cursor: return cursor_body(key, value);
    case Family::ledger: return command_body(value);
    case Family::stream: return stream_body(key, value);
    default: return std::nullopt;
  }
}

LaneReader::LaneReader(const KvStore& store, const Horizon& horizon,
                       std::vector<std::uint16_t> lanes)
    : store_(store), horizon_(horizon), lanes_(std::move(lanes)) {}

// False: everything was read.
bool LaneReader::open_next() {
  const std::size_t walks = std::size(families) * lanes_.size();
  const std::size_t walk = next_++;
  if (walk > walks) return false;
  if (walk == walks) {
    family_ = Family::journal;
    rows_ = store_.scan(family_, {}, {});
    return true;
  }
  family_ = families[walk / lanes_.size()];
  lane_ = lanes_[walk % lanes_.size()];
  const Bytes prefix = lane_prefix(lane_);
  rows_ = scan_unpacked(store_, family_, prefix, end_of_prefix(prefix));
  return true;
}

Result<std::vector<Bytes>> LaneReader::next(std::size_t bytes) {
  Found found;
  while (found.bytes < bytes) {
    if (rows_ == nullptr && !open_next()) break;
    if (!rows_->valid()) {
      const auto read = rows_->status();
      rows_.reset();
      if (!read) return read.error();
      continue;
    }
    const bool is_read = family_ == Family::journal ? read_entry(found) : read_row(found);
    if (!is_read) return unreadable(family_, lane_);
    rows_->next();
  }
  return std::move(found.records);
}

bool LaneReader::read_row(Found& found) {
  std::optional<Body> body = body_of_row(family_, rows_->key(), rows_->value());
  // An outbox comes with its message, from the journal; its release stands by itself.
  if (family_ == Family::inbound) {
    ByteReader key{rows_->key()};
    key.u16();
    const std::uint64_t id = key.u64();
    if (key.rest() != "r") return key.done();
    body = OutboxReleased{id};
  }
  if (!body) return false;
  found.records.push_back(encode_record({{lane_, 0, 0}, std::move(*body)}));
  found.bytes += found.records.back().size();
  return true;
}

bool LaneReader::read_entry(Found& found) {
  JournalEntry entry;
  if (!decode_journal_entry(rows_->value(), entry)) return false;
  return std::ranges::all_of(entry.parts, [&](const JournalPart& part) {
    return std::ranges::find(lanes_, part.head.lane) == lanes_.end() ||
           read_part(entry, part, found);
  });
}

// As if the entry had this part alone: what only others need of it stays here.
bool LaneReader::read_part(const JournalEntry& entry, const JournalPart& part, Found& found) {
  Bytes alone{char{1}};
  ByteWriter{alone}.block(entry.message);
  encode_fields(part, alone);
  if (horizon_.droppable(Family::journal, rows_->key(), alone)) return true;
  auto message = std::make_shared<const Bytes>(entry.message);
  if (entry.lender != 0) {
    const auto whole = read_journal_message(store_, rows_->value());
    if (!whole) return false;
    if (!*whole) return horizon_.is_held();  // A hold makes delivered entries look needed.
    message = Message::encoded_of(*whole);
  }
  Body body = Enqueued{message, part.references, part.kind == PartKind::enqueued_once};
  if (part.kind == PartKind::outbox) {
    const std::uint64_t id = std::uint64_t{part.head.term} << 40 | part.head.index;
    const auto row = store_.get(Family::inbound, outbox_key(part.head.lane, id));
    if (!row) return false;
    if (!*row) return true;  // It has been published meanwhile.
    OutboxRow outbox;
    if ((*row)->size() < 8 || !decode_outbox(BytesView{**row}.substr(8), outbox)) return false;
    body = outbox_body(std::move(outbox), std::move(message));
  }
  found.records.push_back(encode_record({part.head, std::move(body)}));
  found.bytes += found.records.back().size();
  return true;
}

}  // namespace naru::storage
