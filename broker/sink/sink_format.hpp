// broker/sink/sink_format.hpp
//
// SinkFormat is how the records of a sink are written into files, as lines of NDJSON or of CSV, and
// what a line says of its place: a sink that writes files finds in them how far it had come. The
// lines of Parquet are the rows of TableLayout, which ParquetWriter converts.
//
// Sans-IO. Made at start and never changed; any thread may use it. Bounded by the record.
//
//   {"lane":5,"offset":101,"key":"D-1",...,"payload":{"speed":30}}
//   {"lane":5,"offset":102,"part":1,"parts":60,...}       one record of the stream became sixty
//
//   lane,offset,part,parts,key,...,topic,speed,payload,payload_base64
//   5,101,1,1,D-1,...,report/1,30,,                       with a column of its own for speed
#pragma once

#include <optional>

#include "broker/rules/selection.hpp"
#include "broker/sink/sink_record.hpp"
#include "broker/sink/table_layout.hpp"

namespace naru::broker {

struct LinePlace {
  SinkPlace place;
  bool is_last = true;  // Of the lines of that record.
};

// How CSV cells hold strings. In the order of the words of the option csv_text.
enum class CsvText : std::uint8_t {
  safe,   // A string that a spreadsheet would evaluate as a formula gets a leading apostrophe.
  exact,  // Every string is written as it is.
};

class SinkFormat {
 public:
  enum class Kind : std::uint8_t { ndjson, csv, parquet };

  // columns: lines as `select` has them, not for NDJSON. Without any the payload is one column.
  static Result<SinkFormat> make(Kind kind, const std::vector<Bytes>& columns,
                                 CsvText text = CsvText::safe, const std::vector<Bytes>& types = {},
                                 BytesView partition = {});
  static std::optional<TextFault> fault_in_columns(BytesView line);

  // Returns NDJSON for an unknown ending.
  static Kind kind_of_ending(BytesView ending);

  Kind kind() const { return kind_; }
  BytesView ending() const;
  const TableLayout& table() const { return table_; }  // REQUIRES: Parquet.
  const Bytes& head() const { return head_; }          // The first line of each file; empty: none.
  // Ends with a newline. In NDJSON that is the only one; is_whole() finds it in CSV. A payload that
  // is JSON stands as such, else as text or base64.
  Bytes line_of(SinkPlace place, const SinkRecord& record) const;
  void append_line(Bytes& out, SinkPlace place, const SinkRecord& record) const;

  // What lies before a newline: a whole line, or the begin of one that goes on behind it.
  bool is_whole(BytesView line) const;
  // Nothing where it is no line of ours.
  std::optional<LinePlace> place_of(BytesView line) const;

 private:
  Bytes csv_line(SinkPlace place, const SinkRecord& record) const;
  void add_payload(Bytes& line, const SinkRecord& record) const;
  bool add_columns(Bytes& line, const SinkRecord& record) const;

  Kind kind_ = Kind::ndjson;
  CsvText text_ = CsvText::safe;
  Selection columns_;
  FieldList fields_;
  TableLayout table_;
  Bytes head_;
};

}  // namespace naru::broker
