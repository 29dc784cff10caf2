// test/fuzz/device_state_fuzz.cpp
//
// Goal: whatever is merged into a device's state, the document stays valid JSON and can be stored.
// Method: each line of the input is tried as update, report and condition, and the whole as a row.

#include <cmath>
#include <cstddef>
#include <cstdint>

#include "broker/fleet/device/geo_position.hpp"
#include "broker/fleet/device/report.hpp"
#include "broker/fleet/device/state_condition.hpp"
#include "broker/fleet/device/state_differ.hpp"
#include "broker/rules/report_head.hpp"
#include "storage/base/check.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/state_changes.hpp"

namespace {

// If the line is an ordinary report, its change must give the row that a merge gives.
void check_change(naru::broker::DeviceState state, naru::BytesView line) {
  using namespace naru;
  state.version = 1;
  const Bytes row = storage::encode_row(state);
  Bytes changed;
  storage::StateChange{"car", 1, line}.apply(row, changed);
  const storage::StatesChanged logged{1, Bytes{line}};
  storage::parse_state_changes({&logged, 1});
  broker::StateDiffer differ;
  differ.diff(line, state, R"({"a":1})", 5);
  const auto edits = differ.diff(row, state, line, 5);
  if (!edits) return;
  state.merge(broker::parse_state_update(R"({"reported":)" + Bytes{line} + '}').value(), 5,
              broker::StateSection::Order::wins_ties);
  storage::StateChange{"car", 1, *edits}.apply(row, changed);
  NARU_CHECK(changed == storage::encode_row(state));
}

void merge_report(naru::broker::DeviceState& state, naru::BytesView line, bool is_batch) {
  using namespace naru::broker;
  auto report =
      Report::parse(line, {is_batch ? ReportHead::Kind::batch : ReportHead::Kind::sample});
  if (!report) return;
  NARU_CHECK(!report->samples.empty() && report->bytes <= report_bytes_max);
  report->keep_affordable(state.reported);
  if (line.size() % 4 == 0) report->keep_known(state.reported);
  for (const Report::Sample& sample : report->samples) {
    can_end_fix(sample.update.reported);
    state.merge(sample.update, 1 + sample.measured_at() % 7, StateSection::Order::wins_ties);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru::broker;
  naru::BytesView input{reinterpret_cast<const char*>(data), size};
  const naru::Bytes whole{input};
  static_cast<void>(decode_state(&whole));
  DeviceState state;
  while (!input.empty()) {
    const naru::BytesView line = input.substr(0, input.find('\n'));
    input.remove_prefix(std::min(input.size(), line.size() + 1));
    if (const auto update = parse_state_update(line)) {
      state.merge(*update, 1 + line.size() % 7, StateSection::Order::wins_ties);
    }
    check_change(state, line);
    for (const bool is_batch : {false, true}) merge_report(state, line, is_batch);
    const ReportHead head = ReportHead::decode(line);
    NARU_CHECK(ReportHead::decode(head.encode("rule")) == head);
    if (head.kind == ReportHead::Kind::lost)
      state.reported.note_unmerged(head.evidence.measured_at, true);
    if (UnfitValues unfit; naru::storage::decode_row(line, unfit)) state.reported.set_unfit(unfit);
    check_guard({naru::Bytes{line}, 1}, "car", state.reported, 1);
    NARU_CHECK(is_json(state.json("car", client_token_of(line))));
  }
  if (const auto position = find_position(state.reported.leaves())) {
    NARU_CHECK(std::abs(position->lat()) <= 90 && std::abs(position->lon()) <= 180);
  }
  const naru::Bytes row = naru::storage::encode_row(state);
  NARU_CHECK(decode_state(&row).value().json("car") == state.json("car"));
  return 0;
}
