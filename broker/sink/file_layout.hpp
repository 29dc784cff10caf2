// broker/sink/file_layout.hpp
//
// FileLayout holds the options that the file sink and the S3 sink share: what a file contains,
// where it goes and when it is finished.
//
// No IO. A value.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/sink/file_compression.hpp"
#include "broker/sink/sink_format.hpp"
#include "storage/base/base_option.hpp"

namespace naru::broker {

// Whether OddFields checks JSON lines. In the order of the words of the option json_fields.
enum class PayloadFields : std::uint8_t { safe, exact };

struct FileLayout {
  SinkFormat::Kind format = SinkFormat::Kind::ndjson;
  std::vector<std::string> columns;  // Without any, the payload is one column.
  std::vector<std::string> column_types;
  CsvText csv_text = CsvText::safe;
  PayloadFields json_fields = PayloadFields::safe;
  std::string partition;  // A format of strftime().
  FileCompression file_compression = FileCompression::none;
  Millis rotate_after{0};
  std::uint64_t rotate_size = 0;

  bool operator==(const FileLayout&) const = default;
};

// The text of an error begins with the key of the wrong option.
Result<SinkFormat> make_format(const FileLayout& layout);
// Fails if a column has the name of a partition. Releases have accepted such a layout in the
// configuration file, so make_format() renames the column.
Result<void> check_partition_names(const FileLayout& layout);
std::optional<TextFault> fault_in_partition(std::string_view pattern);

// clang-format off
template <class Target>
OptionRow<Target> column_types_option() {
  return access_option<&FileLayout::column_types, Target>({.key = "column_types", .repeats = true, .help = "Types of the columns: 'speed double, at timestamp'. The types are string (the default), int64, double, boolean, timestamp and json. A value of another type becomes null, and its row keeps the whole payload."});
}

template <class Target>
std::vector<OptionRow<Target>> file_layout_options(std::string_view rotate_size, std::string_view compression) {
  using enum OptionType;
  using L = FileLayout;
  return {
    access_option<&L::partition, Target>({.key = "partition", .default_text = "dt=%Y-%m-%d/hour=%H", .help = "Subdirectory pattern in strftime format, applied to the time of receipt in UTC."}),
    access_option<&L::rotate_after, Target>({.key = "rotate_after", .type = duration, .default_text = "5m", .min = 1000, .max = 86'400'000, .help = "How long a file collects records before it is finished and gets its final name."}),
    access_option<&L::rotate_size, Target>({.key = "rotate_size", .type = bytes, .default_text = rotate_size, .min = 1024, .max = 1LL << 36, .help = "Size before compression at which a file is finished."}),
    access_option<&L::format, Target>({.key = "format", .type = word, .default_text = "ndjson", .words = "ndjson csv parquet", .help = "File format: one JSON object per line, CSV with a header, or Parquet."}),
    access_option<&L::columns, Target>({.key = "columns", .repeats = true, .help = "Payload fields that get their own CSV or Parquet columns, in a rule's select syntax: 'device_no, position.lat as lat'. A payload that does not match, or any payload if this is not set, goes whole into the payload column."}),
    column_types_option<Target>(),
    access_option<&L::csv_text, Target>({.key = "csv_text", .type = word, .default_text = "safe", .words = "safe exact", .help = "How CSV holds strings. safe puts an apostrophe before a string that a spreadsheet would evaluate as a formula; exact writes every string unchanged, for programs."}),
    access_option<&L::json_fields, Target>({.key = "json_fields", .type = word, .default_text = "safe", .words = "safe exact", .help = "How JSON lines hold a field that breaks schema inference, such as one device's Speed for speed. safe omits it from payload and adds the whole payload as payload_text; exact writes every payload unchanged."}),
    access_option<&L::file_compression, Target>({.key = "compression", .type = word, .default_text = compression, .words = "none gzip zstd", .help = "Compression of finished files, whose names then end in .gz or .zst. Parquet is compressed inside the file."}),
  };
}
// clang-format on

}  // namespace naru::broker
