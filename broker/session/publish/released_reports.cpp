// broker/session/publish/released_reports.cpp
#include "broker/session/publish/released_reports.hpp"

#include <utility>

#include "broker/session/hop/state_request.hpp"

namespace naru::broker {

void rewrite_reports(std::vector<hop::StreamAppend>& appends, FormatVersion version) {
  for (hop::StreamAppend& append : std::exchange(appends, {})) {
    if (append.stream != state_stream || append.note_text.empty()) {
      appends.push_back(std::move(append));
      continue;
    }
    const ReportHead head = head_of_report(append);
    const Bytes rule{parse_note_text(append.note_text).rule};
    const bool is_batch = head.kind == ReportHead::Kind::batch;
    if (supports(version, feature::resent_reports) &&
        (is_batch ? !is_fit(head.evidence) : head.evidence.may_be_repeat))
      append.note = resent_report_note;
    if (!is_batch || supports(version, feature::rule_options)) {
      append.note_text = head.encode(rule, version);
      appends.push_back(std::move(append));
      continue;
    }
    storage::MessageView view = append.message.message->view();
    for (const BatchSample& sample : decode_batch(view.payload)) {
      view.payload = sample.json;
      const ReportHead alone{ReportHead::Kind::sample, sample.evidence.within(head.evidence)};
      appends.emplace_back(append).message = Carried{storage::Message::make(view)};
      appends.back().note_text = alone.encode(rule, version);
    }
  }
}

}  // namespace naru::broker
