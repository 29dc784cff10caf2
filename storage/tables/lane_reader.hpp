// storage/tables/lane_reader.hpp
//
// LaneReader reads what a store has of some lanes as records, so that whoever writes these into
// another store (write_record) has the same lanes. What nobody needs of the journal is left out.
//
// Records that are committed meanwhile may be among them or not. Written once more behind them, in
// their order, they make the copy whole: a row is a function of its record alone.
//
// Reads through KvStore only. One thread at a time. Store and horizon must outlive it. Bounded: one
// pass over the rows of the lanes and one over the journal.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "storage/kv/kv_store.hpp"
#include "storage/tables/horizon.hpp"
#include "storage/tables/journal.hpp"
#include "storage/tables/records.hpp"

namespace naru::storage {

// Returns the record that writes a row of the families session, cursor, ledger or stream. Returns
// nothing for any other row, and for one that cannot be read.
std::optional<Body> body_of_row(Family family, BytesView key, BytesView value);
// Returns the record that opens the outbox.
Body outbox_body(OutboxRow row, SharedBytes message);

class LaneReader {
 public:
  LaneReader(const KvStore& store, const Horizon& horizon, std::vector<std::uint16_t> lanes);

  // The next ones, encoded, until there are so many bytes of them. None: that was all. An error
  // also where this release cannot read a row: nothing of a lane may be left behind.
  Result<std::vector<Bytes>> next(std::size_t bytes);

 private:
  struct Found {
    std::vector<Bytes> records;
    std::size_t bytes = 0;
  };
  bool open_next();
  bool read_row(Found& found);
  bool read_entry(Found& found);
  bool read_part(const JournalEntry& entry, const JournalPart& part, Found& found);

  const KvStore& store_;
  const Horizon& horizon_;
  const std::vector<std::uint16_t> lanes_;
  std::size_t next_ = 0;  // Of the walks: each family of each lane, then the journal.
  Family family_ = Family::journal;
  std::uint16_t lane_ = 0;
  std::unique_ptr<KvIterator> rows_;
};

}  // namespace naru::storage
