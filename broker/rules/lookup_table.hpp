// broker/rules/lookup_table.hpp
//
// LookupTable joins a message with what an operator knows of it: a CSV file with a header, or a
// JSON array of objects. The first column says by what: its name is a field of the payload, or
// client_id, topic[1] and the like; each row is found by its value there.
//
//     device_no,vehicle,depot          [{"device_no": "A7", "vehicle": "12-3456", "depot": 3}]
//     A7,12-3456,3
//
// Sans-IO; never changed once it is made, so any thread may read it. Owned by shared_ptr.
// Bounded by: the file, which its reader bounds.
#pragma once

#include <memory>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "broker/rules/json_scan.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

class LookupTable {
 public:
  // A text that begins with '[' is JSON. An error names the line or the object.
  static Result<LookupTable> parse(BytesView text);

  const Bytes& key_name() const { return columns_.front(); }
  const std::vector<Bytes>& columns() const { return columns_; }
  std::size_t rows() const { return rows_.size(); }
  // Missing: there is no such row, or nothing in that column of it.
  JsonSpan find(BytesView key, BytesView column) const;

 private:
  using Row = std::vector<Bytes>;  // A JSON text for each column; empty: nothing.

  Result<void> add(Row row);
  Result<void> read_csv(BytesView text);
  Result<void> read_json(BytesView text);

  std::vector<Bytes> columns_;
  boost::unordered_flat_map<Bytes, Row> rows_;
};
using LookupTableRef = std::shared_ptr<const LookupTable>;

}  // namespace naru::broker
