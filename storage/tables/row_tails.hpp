// storage/tables/row_tails.hpp
//
// RowTails holds the newest stream records and state changes of each lane, until there are enough
// for a pack. It changes only through blocks of operations, so a start that applies the stored
// blocks again gets the same tails.
//
//   'p' name value   adds a row
//   'e' from to      removes the rows of that range
//   's' name         the next state changes of that lane must begin a new row
//
// A name is the family's number and a key. Each field has its length before it.
//
// A value; no IO. Its owner bounds it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "storage/kv/batch.hpp"

namespace naru::storage {

// Returns true if RowTails::take() keeps this row.
bool belongs_in_tail(Family family, BytesView key, BytesView value);

class RowTails {
 public:
  using Rows = std::vector<std::pair<Bytes, Bytes>>;  // Keys and values.

  // Adds what the change does to the tails to `block`. Returns true if that is all that it does.
  bool take(const Batch::Change& change, Bytes& block) const;

  // Each adds the packs of some tails to `rows`, and their removal to `block`. Call one of them
  // before take(). The first packs the long tails.
  void pack_long(Batch& rows, Bytes& block) const;
  // Packs about `bytes`, from the tail `from` on. Returns the next `from`, or nothing at the end.
  std::optional<Bytes> pack_from(BytesView from, std::size_t bytes, Batch& rows,
                                 Bytes& block) const;

  // Returns false if the block is malformed.
  bool apply(BytesView block);

  // As KvStore::scan().
  Rows between(Family family, BytesView from, BytesView to) const;

 private:
  // By the name without the row's number. A tail has the number and the value of each row; the
  // number 0 stands for an 's'.
  using Tails = std::map<Bytes, Bytes, std::less<>>;

  Tails::const_iterator first_reaching(BytesView name) const;
  void erase(BytesView from, BytesView to);

  Tails tails_;
  std::set<Bytes> long_;
};

}  // namespace naru::storage
