#include "tools/naru/cli/pages.hpp"

#include <algorithm>

#include "tools/naru/cli/time_argument.hpp"

namespace naru::tools {
namespace {

std::string column_cell(const Json& element, const Column& column) {
  const std::string_view path = column.path;
  if (column.format != nullptr) return column.format(element, path);
  const Json value = find_member(element, path);
  if (value.is_boolean()) return value == Json(true) ? "yes" : "no";
  const bool is_time = path.ends_with("_at") || path == "at" || path == "last_seen";
  if (is_time && value.is_number()) return format_time(value.get<WallMillis>());
  return cell(value);
}

}  // namespace

void print_warnings(const Json& answer) {
  for (const Json& warning : find_member(answer, "warnings")) print_error(cell(warning));
}

Result<Json> collect_pages(ControlClient& broker, const PagedRequest& request) {
  Json list = Json::array();
  std::string after;
  while (list.size() < request.limit) {
    const std::uint64_t page = std::min(request.limit - list.size(), request.page_max);
    std::string path = request.path + "limit=" + std::to_string(page);
    if (!after.empty()) path += "&after=" + percent_encode(after);
    const auto answer = broker.call({.method = request.method, .path = std::move(path)});
    if (!answer) return answer.error();
    print_warnings(*answer);
    if (const Json left_out = find_member(*answer, "left_out");
        left_out.is_object() && after.empty()) {
      print_error(
          "samples from " + time_cell(left_out, "from") + " to " + time_cell(left_out, "to") +
          " that still wait, border a dead zone, or came too late or twice, and have given no "
          "trips or events: " +
          member_cell(left_out, "samples"));
    }
    if (answer->contains("reported_until") && after.empty()) {
      print_error("the device has not reported up to the end of the range; its last report: " +
                  time_cell(*answer, "reported_until"));
    }
    for (const Json& element : find_member(*answer, request.name)) list.push_back(element);
    const Json next = find_member(*answer, "next");
    if (!next.is_string()) break;
    after = next.get<std::string>();
  }
  return list;
}

std::string time_cell(const Json& element, std::string_view path) {
  const Json at = find_member(element, path);
  return at.is_number() ? format_time(at.get<WallMillis>()) : "-";
}

void print_list(const Json& list, const std::vector<Column>& columns, bool json) {
  const Shape shape = output_shape(json);
  if (shape == Shape::json) {
    print_json(list);
    return;
  }
  Table::Row titles;
  for (const Column& column : columns) titles.emplace_back(column.title);
  Table table{std::move(titles)};
  for (const Json& element : list) {
    Table::Row row;
    for (const Column& column : columns) row.push_back(column_cell(element, column));
    table.add(std::move(row));
  }
  print(table.text(shape));
}

Outcome print_pages(ControlClient& broker, const PagedRequest& request,
                    const std::vector<Column>& columns, bool json) {
  const auto list = collect_pages(broker, request);
  if (!list) return list.error();
  print_list(*list, columns, json);
  return ExitCode::done;
}

Outcome print_list_in(const Result<Json>& answer, const char* name,
                      const std::vector<Column>& columns, bool json) {
  if (!answer) return answer.error();
  print_list(find_member(*answer, name), columns, json);
  return ExitCode::done;
}

}  // namespace naru::tools
