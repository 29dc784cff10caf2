// broker/session/hop/joined_report.cpp
#include "broker/session/hop/joined_report.hpp"

#include <utility>

#include "broker/session/hop/state_request.hpp"

namespace naru::broker {
namespace {

bool can_join(const hop::StreamAppend& record, const hop::StreamAppend& report) {
  const bool is_record = !record.stream.starts_with('$') && record.report_note.empty() &&
                         !is_dead(static_cast<StreamNote>(record.note));
  const bool is_report =
      report.stream == state_stream && report.note == 0 && !report.note_text.empty();
  if (!is_record || !is_report || record.key != report.key) return false;
  // Rules that decode a payload each make their own copy of the result.
  const storage::MessageRef &first = record.message.message, &second = report.message.message;
  return first == second || first->encoded() == second->encoded();
}

}  // namespace

void join_reports(std::vector<hop::StreamAppend>& appends) {
  for (std::size_t next = 1; next < appends.size(); ++next) {
    hop::StreamAppend &first = appends[next - 1], &second = appends[next];
    const bool is_report_first = can_join(second, first);
    if (!is_report_first && !can_join(first, second)) continue;
    hop::StreamAppend& record = is_report_first ? second : first;
    record.report_note = std::move((is_report_first ? first : second).note_text);
    appends.erase(appends.begin() + static_cast<std::ptrdiff_t>(is_report_first ? next - 1 : next));
  }
}

hop::StreamAppend take_report(hop::StreamAppend& record) {
  return {record.lane,
          Bytes{state_stream},
          record.key,
          0,
          std::exchange(record.report_note, {}),
          record.message,
          record.repeat,
          half_of(record.reply)};
}

}  // namespace naru::broker
