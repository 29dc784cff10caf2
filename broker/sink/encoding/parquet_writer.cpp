// broker/sink/encoding/parquet_writer.cpp
#include "broker/sink/encoding/parquet_writer.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "broker/sink/encoding/thrift_writer.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

using ThriftType = ThriftWriter::Type;

constexpr BytesView parquet_magic = "PAR1";
constexpr int plain_encoding = 0, rle_encoding = 3;

template <class Number>
void append_little_endian(Bytes& out, Number number) {
  static_assert(std::endian::native == std::endian::little);
  const auto bytes = std::bit_cast<std::array<char, sizeof number>>(number);
  out.append(bytes.data(), bytes.size());
}

void append_bit(Bytes& bits, std::int64_t index, bool bit) {
  if (index % 8 == 0) bits.push_back('\0');
  if (bit) bits.back() = static_cast<char>(bits.back() | 1 << index % 8);
}

bool is_int64_column(ColumnType type) {
  return type == ColumnType::int64 || type == ColumnType::timestamp;
}

int physical_type(ColumnType type) {
  constexpr int boolean = 0, int64 = 2, real = 5, byte_array = 6;
  if (is_int64_column(type)) return int64;
  if (type == ColumnType::boolean) return boolean;
  return type == ColumnType::real ? real : byte_array;
}

// Bit-packed runs of the RLE hybrid encoding, after their total length.
Bytes definition_levels(BytesView bits) {
  constexpr std::size_t run_bytes_max = 63;  // The run's header then takes one byte.
  Bytes levels;
  const std::size_t runs = (bits.size() + run_bytes_max - 1) / run_bytes_max;
  append_little_endian(levels, static_cast<std::uint32_t>(bits.size() + runs));
  while (!bits.empty()) {
    const BytesView run = bits.substr(0, run_bytes_max);
    levels.append(1, static_cast<char>(run.size() << 1 | 1)).append(run);
    bits.remove_prefix(run.size());
  }
  return levels;
}

void describe_schema(ThriftWriter& thrift, const std::vector<TableColumn>& columns) {
  constexpr int optional = 1, utf8 = 0, timestamp_millis = 9;
  thrift.begin_list(2, ThriftType::structure, columns.size() + 1);
  thrift.begin_element();
  thrift.binary(4, "schema");
  thrift.i32(5, std::ssize(columns));
  thrift.end_struct();
  for (const TableColumn& column : columns) {
    thrift.begin_element();
    thrift.i32(1, physical_type(column.type));
    thrift.i32(3, optional);
    thrift.binary(4, column.name);
    if (column.type == ColumnType::timestamp) thrift.i32(6, timestamp_millis);
    if (column.type == ColumnType::string || column.type == ColumnType::json) thrift.i32(6, utf8);
    thrift.end_struct();
  }
}

}  // namespace

ParquetWriter::ParquetWriter(std::vector<TableColumn> columns, FileCompression compression)
    : columns_(std::move(columns)),
      compression_(compression),
      compressor_(compression, Compressor::Effort::fastest),
      pages_(columns_.size()) {}

void ParquetWriter::add_row(BytesView row, Bytes& out) {
  row_bytes_ += row.size() + columns_.size() * sizeof(std::int64_t);
  for (std::size_t column = 0; column < columns_.size(); ++column) {
    const BytesView cell = take_until(row, '\t');
    Page& page = pages_[column];
    const bool is_present = !cell.empty() && add_value(page, columns_[column].type, cell);
    append_bit(page.present, rows_, is_present);
    page.count += is_present ? 1 : 0;
  }
  ++rows_;
  if (row_bytes_ >= row_group_bytes) write_row_group(out);
}

bool ParquetWriter::add_value(Page& page, ColumnType type, BytesView cell) {
  if (is_int64_column(type)) {
    const auto number = parse_number<std::int64_t>(cell);
    if (!number) return false;
    page.least = page.count == 0 ? *number : std::min(page.least, *number);
    page.greatest = page.count == 0 ? *number : std::max(page.greatest, *number);
    append_little_endian(page.values, *number);
  } else if (type == ColumnType::real) {
    const auto number = parse_number<double>(cell);
    if (!number) return false;
    append_little_endian(page.values, *number);
  } else if (type == ColumnType::boolean) {
    append_bit(page.values, page.count, cell == "true");
  } else {
    const BytesView text = type == ColumnType::json ? cell : string_in_cell(cell, scratch_);
    append_little_endian(page.values, static_cast<std::uint32_t>(text.size()));
    page.values += text;
  }
  return true;
}

void ParquetWriter::write_row_group(Bytes& out) {
  if (file_bytes_ == 0) {
    out += parquet_magic;
    file_bytes_ = std::ssize(parquet_magic);
  }
  if (rows_ == 0) return;
  RowGroup& group = groups_.emplace_back();
  for (Page& page : pages_) group.chunks.push_back(write_page(std::exchange(page, {}), out));
  group.rows = std::exchange(rows_, 0);
  row_bytes_ = 0;
}

ParquetWriter::Chunk ParquetWriter::write_page(const Page& page, Bytes& out) {
  const Bytes levels = definition_levels(page.present);
  const std::int64_t plain_bytes = std::ssize(levels) + std::ssize(page.values);
  Bytes stored;
  compressor_.write(levels, stored);
  compressor_.write(page.values, stored);
  compressor_.finish(stored);

  Bytes header;
  ThriftWriter thrift{header};
  thrift.i32(1, 0);  // DATA_PAGE
  thrift.i32(2, plain_bytes);
  thrift.i32(3, std::ssize(stored));
  thrift.begin_struct(5);
  thrift.i32(1, rows_);
  thrift.i32(2, plain_encoding);
  thrift.i32(3, rle_encoding);
  thrift.i32(4, rle_encoding);
  thrift.end_struct();
  thrift.end_struct();
  out.append(header).append(stored);

  const Chunk chunk{file_bytes_,
                    std::ssize(header) + plain_bytes,
                    std::ssize(header) + std::ssize(stored),
                    page.count,
                    page.least,
                    page.greatest};
  file_bytes_ += chunk.stored_bytes;
  return chunk;
}

void ParquetWriter::describe_chunk(ThriftWriter& thrift, const TableColumn& column,
                                   const Chunk& chunk, std::int64_t rows) const {
  constexpr auto codecs = std::to_array({0, 2, 6});  // By FileCompression.
  thrift.begin_element();
  thrift.i64(2, chunk.offset);
  thrift.begin_struct(3);
  thrift.i32(1, physical_type(column.type));
  thrift.begin_list(2, ThriftType::i32, 2);
  thrift.element(plain_encoding);
  thrift.element(rle_encoding);
  thrift.begin_list(3, ThriftType::binary, 1);
  thrift.element(column.name);
  thrift.i32(4, codecs.at(static_cast<std::size_t>(compression_)));
  thrift.i64(5, rows);
  thrift.i64(6, chunk.plain_bytes);
  thrift.i64(7, chunk.stored_bytes);
  thrift.i64(9, chunk.offset);
  thrift.begin_struct(12);  // Statistics, with which a query skips row groups.
  thrift.i64(3, rows - chunk.count);
  if (is_int64_column(column.type) && chunk.count != 0) {
    for (const auto& [id, number] : {std::pair{5, chunk.greatest}, std::pair{6, chunk.least}}) {
      Bytes plain;
      append_little_endian(plain, number);
      thrift.binary(id, plain);
    }
  }
  thrift.end_struct();
  thrift.end_struct();
  thrift.end_struct();
}

void ParquetWriter::finish(Bytes& out) {
  write_row_group(out);
  Bytes footer;
  ThriftWriter thrift{footer};
  thrift.i32(1, 1);  // The version.
  describe_schema(thrift, columns_);
  std::int64_t rows = 0;
  for (const RowGroup& group : groups_) rows += group.rows;
  thrift.i64(3, rows);
  thrift.begin_list(4, ThriftType::structure, groups_.size());
  for (const RowGroup& group : groups_) {
    thrift.begin_element();
    thrift.begin_list(1, ThriftType::structure, columns_.size());
    std::int64_t plain_bytes = 0;
    for (std::size_t column = 0; column < columns_.size(); ++column) {
      describe_chunk(thrift, columns_[column], group.chunks[column], group.rows);
      plain_bytes += group.chunks[column].plain_bytes;
    }
    thrift.i64(2, plain_bytes);
    thrift.i64(3, group.rows);
    thrift.end_struct();
  }
  thrift.binary(6, "naru");
  // Readers use the statistics only of columns that have a TYPE_ORDER.
  thrift.begin_list(7, ThriftType::structure, columns_.size());
  for (std::size_t column = 0; column < columns_.size(); ++column) {
    thrift.begin_element();
    thrift.begin_struct(1);
    thrift.end_struct();
    thrift.end_struct();
  }
  thrift.end_struct();
  append_little_endian(out += footer, static_cast<std::uint32_t>(footer.size()));
  out += parquet_magic;
}

}  // namespace naru::broker
