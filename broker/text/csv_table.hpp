// broker/text/csv_table.hpp
//
// CsvTable reads CSV with a header as people and spreadsheets save it: see saved_text.hpp for the
// encodings and csv_layout.hpp for separators and titles. Empty rows are skipped. The cells of a
// column of numbers are returned with a decimal point and without thousands separators.
//
// No IO. One thread at a time. Holds one decoded copy of the text, which its caller bounds.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "broker/text/csv_layout.hpp"
#include "broker/text/number_notation.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

class CsvTable {
 public:
  static constexpr std::size_t columns_max = 4'096;

  struct Row {
    std::size_t line = 0;         // Where it starts, from 1.
    CsvRecord cells;              // One for each column.
    std::size_t cells_given = 0;  // Fewer than the columns if the line ends early.
  };

  // Checks the whole text. An error names the line and shows what was read there.
  static Result<CsvTable> parse(BytesView saved);

  const CsvRecord& columns() const { return columns_; }
  // Describes a cell such as "1,800", which can be 1.8 or 1800, if nothing else in the file decides
  // it. Its column is returned as written. Empty if there is no such cell.
  const Bytes& ambiguity() const { return ambiguity_; }
  // Stops at the first error that `visit` returns.
  Result<void> each_row(const std::function<Result<void>(const Row&)>& visit) const;

 private:
  struct Evidence;

  Result<void> each_record(const std::function<Result<void>(Row&)>& visit) const;
  Result<void> choose_notations();

  Bytes text_;
  CsvLayout layout_;
  CsvRecord columns_;
  std::size_t margin_ = 0;                         // Empty columns to the left of the table.
  std::vector<std::optional<DecimalMark>> marks_;  // By column; not set for a column of text.
  Bytes ambiguity_;
};

// Returns the file as UTF-8 with LF line endings. Fails for workbooks and legacy code pages.
Result<Bytes> decode_csv_text(BytesView saved);

// Returns the first cells in quotes, for a message: 'unit', 'limit'.
Bytes list_cells(const CsvRecord& cells);

}  // namespace naru::broker
