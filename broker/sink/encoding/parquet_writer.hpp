// broker/sink/encoding/parquet_writer.hpp
//
// ParquetWriter converts the rows of a TableLayout into one Parquet file. It writes flat optional
// columns, PLAIN values and one version 1 page per column chunk. Debian 12 and 13 have no Parquet
// library. The numbers in parquet_writer.cpp are those of parquet.thrift.
//
// No IO. One thread at a time. Holds one row group, of about row_group_bytes.
#pragma once

#include <vector>

#include "broker/sink/encoding/compressor.hpp"
#include "broker/sink/table_layout.hpp"

namespace naru::broker {

class ThriftWriter;

class ParquetWriter {
 public:
  static constexpr std::size_t row_group_bytes = std::size_t{8} << 20;

  ParquetWriter(std::vector<TableColumn> columns, FileCompression compression);

  // Both append the next bytes of the file to `out`, which the caller may empty between calls.
  // A row has no newline. A cell that does not fit its column becomes null.
  void add_row(BytesView row, Bytes& out);
  void finish(Bytes& out);

 private:
  // The values of one column in the open row group.
  struct Page {
    Bytes values;
    Bytes present;  // One bit for each row.
    std::int64_t count = 0, least = 0, greatest = 0;
  };
  // A page that has been written.
  struct Chunk {
    std::int64_t offset = 0, plain_bytes = 0, stored_bytes = 0;
    std::int64_t count = 0, least = 0, greatest = 0;
  };
  struct RowGroup {
    std::int64_t rows = 0;
    std::vector<Chunk> chunks;
  };

  bool add_value(Page& page, ColumnType type, BytesView cell);
  void write_row_group(Bytes& out);
  Chunk write_page(const Page& page, Bytes& out);
  void describe_chunk(ThriftWriter& thrift, const TableColumn& column, const Chunk& chunk,
                      std::int64_t rows) const;

  const std::vector<TableColumn> columns_;
  const FileCompression compression_;
  Compressor compressor_;
  std::vector<Page> pages_;
  std::int64_t rows_ = 0;  // In pages_.
  std::size_t row_bytes_ = 0;
  std::int64_t file_bytes_ = 0;
  std::vector<RowGroup> groups_;
  Bytes scratch_;
};

}  // namespace naru::broker
