// broker/sink/series/influx_shares.hpp
//
// InfluxShares keeps one key from using up the columns of a table, or the tables, of InfluxDB 3.
// Fields beyond the key's share are stored as text in one field. A point whose table is beyond the
// share is stored in the same way, in one table for all such points.
//
// No IO. One thread at a time. Owned by InfluxSchema. Bounded by the database's schema and limits.
#pragma once

#include <boost/unordered/unordered_flat_set.hpp>

#include "broker/sink/batch_queue.hpp"
#include "broker/sink/key_shares.hpp"

namespace naru::broker {

class InfluxShares {
 public:
  static constexpr BytesView overflow_name = "naru_overflow";  // Of that field and that table.
  static constexpr std::size_t columns_max = 500, tables_max = 2'000;  // As in InfluxDB 3 Core.

  using Columns = boost::unordered_flat_set<FieldId>;
  using Tables = boost::unordered_flat_map<FieldId, Columns>;
  void load(Tables stored);
  bool has_new_names() const { return has_new_names_; }

  // Returns the first field or the measurement that was beyond the share, if the line was changed.
  std::optional<Bytes> screen(BatchItem& item, const FieldTypes& types);

 private:
  std::optional<Bytes> screen_columns(BatchItem& item, const Columns& stored,
                                      const FieldTypes& types);

  Tables stored_;
  KeyShares table_shares_;
  boost::unordered_flat_map<FieldId, KeyShares> column_shares_;  // Of stored and claimed tables.
  bool has_new_names_ = false;  // Set by a name that is not stored; cleared by load().
};

}  // namespace naru::broker
