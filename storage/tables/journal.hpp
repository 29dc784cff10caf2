// storage/tables/journal.hpp
//
// An entry of the journal: a message once, then what each lane adds to it. The committer puts
// entries together from units (storage/kv/commit_unit.hpp) and numbers them in ascending order.
//
//   entry = version 1, message (with its length), part, part, ... to the end
//         | version 2, lender, message without its payload, part, part, ...
//   part  = lane, term, index, kind, references
//
// Version 2 needs store format 3. A replica writes it for a broadcast that an earlier entry, the
// lender, holds already. Horizon keeps the lender for as long as such an entry is needed.
//
// Reads through KvStore only. Views borrow the entry.
#pragma once

#include <cstdint>
#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/tables/message.hpp"
#include "storage/tables/records.hpp"

namespace naru::storage {

enum class PartKind : std::uint8_t {
  enqueued,       // places in queues
  enqueued_once,  // the same, and the origin is remembered
  outbox,         // the message of the outbox row whose id is this position
};

struct JournalPart {
  RecordHead head;
  PartKind kind = PartKind::enqueued;
  std::vector<Reference> references;
  template <class Archive>
  void fields(Archive& a) {
    a(head, kind, references);
  }
};

struct JournalEntry {
  BytesView message;
  std::vector<JournalPart> parts;
  std::uint64_t lender = 0;  // If set, `message` lacks its payload, which that entry has.
};

// Key of the entry with this number.
Bytes journal_key(std::uint64_t number);
std::uint64_t journal_number(BytesView key);

// False when the bytes are not an entry of a version this release knows.
bool decode_journal_entry(BytesView value, JournalEntry& entry);
// The message alone, for whoever delivers it; empty unless the bytes are a version 1 entry.
BytesView journal_message(BytesView value);
// Returns the whole message of an entry of either version, or null if the entry is malformed or its
// lender is gone.
Result<MessageRef> read_journal_message(const KvStore& store, BytesView value,
                                        Reach reach = Reach::disk);
// The same for the entry with this number, which must hold its own payload.
Result<MessageRef> read_lender(const KvStore& store, std::uint64_t number,
                               Reach reach = Reach::disk);

}  // namespace naru::storage
