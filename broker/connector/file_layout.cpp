// broker/connector/file_layout.cpp
#include "broker/connector/file_layout.hpp"

#include "broker/text/ascii_case.hpp"

namespace naru::broker {

Result<void> check_partition_names(const FileLayout& layout) {
  const auto table = TableLayout::make(layout.columns, {});
  if (!table) return {};  // make_format() reports that.
  const Bytes path = '/' + ascii_lower(layout.partition);
  for (const TableColumn& column : table->columns()) {
    if (path.find('/' + ascii_lower(column.name) + '=') == Bytes::npos) continue;
    return Error{Errc::invalid,
                 "partition " + layout.partition + " hides the column '" + column.name +
                     "' from readers: change the partition, or rename the column with 'as NAME'"};
  }
  return {};
}

Result<SinkFormat> make_format(const FileLayout& layout) {
  using enum SinkFormat::Kind;
  if (!layout.columns.empty() && layout.format == ndjson) {
    return Error{Errc::invalid, "columns are for CSV and Parquet: add 'format csv'"};
  }
  if (!layout.column_types.empty() && layout.format != parquet) {
    return Error{Errc::invalid, "column_types are for Parquet: add 'format parquet'"};
  }

  return SinkFormat::make(layout.format, layout.columns, layout.csv_text, layout.column_types);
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
