// broker/sink/file_layout.cpp
#include "broker/sink/file_layout.hpp"

#include <algorithm>

namespace naru::broker {

Result<void> check_partition_names(const FileLayout& layout) {
  const auto table = TableLayout::make(layout.columns, {});
  if (!table) return {};  // make_format() reports that.
  if (layout.format == SinkFormat::Kind::ndjson && !layout.columns.empty()) return {};  // No files.
  TableLayout renamed = *table;
  renamed.rename_hidden_columns({});
  const auto [repeated, unique] = std::ranges::mismatch(table->columns(), renamed.columns());
  if (repeated != table->columns().end()) {
    return Error{Errc::invalid, "the column '" + repeated->name +
                                    "' differs from another only in case, so files must name it '" +
                                    unique->name + "': rename it with 'as NAME'"};
  }
  renamed.rename_hidden_columns(layout.partition);
  const auto [hidden, written] = std::ranges::mismatch(table->columns(), renamed.columns());
  if (hidden == table->columns().end()) return {};
  const Bytes fault =
      "partition " + layout.partition + " hides the column '" + hidden->name + "' from readers";
  if (layout.format == SinkFormat::Kind::ndjson) {
    return Error{Errc::invalid, fault + ": change the partition"};
  }
  return Error{Errc::invalid, fault + ", so files must name it '" + written->name +
                                  "': change the partition, or rename the column with 'as NAME'"};
}

Result<SinkFormat> make_format(const FileLayout& layout) {
  using enum SinkFormat::Kind;
  if (!layout.columns.empty() && layout.format == ndjson) {
    return Error{Errc::invalid, "columns are for CSV and Parquet: add 'format csv'"};
  }
  if (!layout.column_types.empty() && layout.format != parquet) {
    return Error{Errc::invalid, "column_types are for Parquet: add 'format parquet'"};
  }

  return SinkFormat::make(layout.format, layout.columns, layout.csv_text, layout.column_types,
                          layout.partition);
}

// strftime() copies unknown specifiers, and some known ones put blanks or line breaks into a path.
std::optional<TextFault> fault_in_partition(std::string_view pattern) {
  constexpr std::string_view letters = "aAbBCdDFgGhHIjmMpRsSTuUVwWyYzZ%";
  if (pattern.starts_with('/') || pattern.find("..") != std::string_view::npos) {
    return TextFault{0, "the path must stay inside the directory"};
  }
  for (std::size_t at = pattern.find('%'); at != std::string_view::npos;
       at = pattern.find('%', at + 2)) {
    const std::string_view letter = pattern.substr(at + 1, 1);
    if (letter.empty() || letters.find(letter) == std::string_view::npos) {
      return TextFault{
          at, "unsupported specifier '%" + std::string{letter} + "'; a daily path is %Y-%m-%d"};
    }
  }
  return std::nullopt;
}

}  // namespace naru::broker
