// broker/rules/lookup_table.hpp
//
// LookupTable joins a message with what an operator knows of it: a CSV file with a header, or a
// JSON array of objects. A row is found by its value in a key column, whose name is a field of the
// payload, or client_id, topic[1] and the like. The key of a CSV file is its first column. JSON
// members have no order, so each can be the key, and TableJoin chooses.
//
//     device_no,vehicle,depot          [{"device_no": "A7", "vehicle": "12-3456", "depot": 3}]
//     A7,12-3456,3
//
// Sans-IO; never changed once it is made, so any thread may read it. Owned by shared_ptr.
// Bounded by: the file, which its reader bounds, and one index for each of at most keys_max keys.
#pragma once

#include <memory>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "broker/rules/value.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

class LookupTable {
 public:
  static constexpr std::size_t keys_max = 8;

  using Row = std::vector<Bytes>;  // A JSON text for each column; empty: nothing.

  // A column by which rows can be found.
  struct Key {
    Bytes name;
    Bytes fault;  // Set if a value is missing or repeats; the indexes are then empty.
    boost::unordered_flat_map<Bytes, std::size_t> by_text, by_number;
  };

  // A text that begins with '[' is JSON. `key_name`, unless it is empty, names the only key. An
  // error names the line or the object.
  static Result<LookupTable> parse(BytesView saved, BytesView key_name = {});

  const std::vector<Bytes>& columns() const { return columns_; }
  const std::vector<Key>& keys() const { return keys_; }  // At least one has no fault.
  std::size_t rows() const { return rows_.size(); }
  // See CsvTable::ambiguity().
  const Bytes& ambiguity() const { return ambiguity_; }

  // Column names match in any letter case. Each returns null if there is no such key or row.
  const Key* find_key(BytesView name) const;
  const Row* find_row(const Key& key, const Value& value) const;
  // Returns null if the row has nothing in that column.
  Value cell(const Row& row, BytesView column, Texts& texts) const;

 private:
  // Both append the line or object number of each row to `places`.
  Result<void> read_csv(BytesView saved, std::vector<std::size_t>& places);
  Result<void> read_json(BytesView text, std::vector<std::size_t>& places);
  Key make_key(std::size_t column, const std::vector<std::size_t>& places) const;

  bool is_csv_ = false;
  std::vector<Bytes> columns_;
  std::vector<Row> rows_;
  std::vector<Key> keys_;
  Bytes ambiguity_;
};
using LookupTableRef = std::shared_ptr<const LookupTable>;

// Returns the index of the name, preferring an exact match to one in another letter case, or
// columns.size().
std::size_t find_column(const std::vector<Bytes>& columns, BytesView name);

}  // namespace naru::broker
