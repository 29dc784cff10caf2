// test/broker/rules/evidence_test.cpp
//
// Goal: only proof makes a value fit, and no format version turns unfit evidence into fit.
// Method: one table of all evidence, also sent through the notes of each version.

#include <catch2/catch.hpp>

#include "broker/rules/report_head.hpp"

namespace naru::broker::evidence_test {

using enum TimeSource;

constexpr WallMillis now = 1'800'000'000'000;
constexpr Evidence live = Evidence::of_arrival(), resent{0, arrival, true}, held{};

Evidence stated(std::int64_t from_now) {
  return Evidence::of_stated_time(static_cast<double>(now) + static_cast<double>(from_now), now);
}

TEST_CASE("a value is fit only on proof", "[rules]") {
  struct Row {
    const char* name;
    Evidence sample, message;
    bool is_fit;
  };
  const std::vector<Row> rows{
      {"no evidence", {}, live, false},
      {"no time, live", live, live, true},
      {"no time, resent", live, resent, false},
      {"no time, delayed in transit", live, held, false},
      {"its own time, live", stated(-1), live, true},
      {"its own time, resent", stated(-1), resent, true},
      {"its own time, delayed in transit", stated(-3'600'000), held, true},
      {"a clock within the tolerance", stated(10'000), live, true},
      {"a clock ahead", stated(10'001), live, false},
      {"a clock that was never set", Evidence::of_stated_time(0, now), live, false},
      {"a time that is in doubt", {now, unknown}, live, false},
      {"a device's clock without a time", {0, device_clock}, live, false},
      {"a source of a later release", {now, static_cast<TimeSource>(77)}, live, false},
  };
  for (const Row& row : rows) {
    INFO(row.name);
    const ReportHead head{ReportHead::Kind::sample, row.sample.within(row.message)};
    CHECK(is_fit(head.evidence) == row.is_fit);
    CHECK(head.evidence.measured_at <= now);
    CHECK(ReportHead::decode(head.encode("rule")) == head);

    const Bytes batch = encode_batch(std::vector<BatchSample>{{row.sample, "{}"}});
    CHECK(is_fit(decode_batch(batch).at(0).evidence.within(row.message)) == row.is_fit);
  }
}

TEST_CASE("the notes of released nodes keep their meaning, and others prove nothing", "[rules]") {
  using Kind = ReportHead::Kind;
  const std::vector<std::pair<BytesView, ReportHead>> released{
      {"r: 0", {Kind::sample, live}},
      {"r: 7", {Kind::sample, {7, device_clock}}},
      {"r: 7 ahead", {Kind::sample, {7, clock_ahead}}},
      {"r: 0 untimed", {Kind::sample, {}}},
      {"r: 7 batch", {Kind::batch, {7, arrival}}},
      {"r: 0 unmerged", {Kind::lost, {}}},
      {"r: 7 unmerged", {Kind::lost, {7, device_clock}}},
  };
  for (const auto& [note, head] : released) {
    INFO(note);
    CHECK(ReportHead::decode(note) == head);
  }
  CHECK(ReportHead::decode("r").evidence == live);
  for (const BytesView note : {"r: 7 stale", "r: soon", "r: \x01", "r: \x01\x09\x07\x02\x01"})
    CHECK(ReportHead::decode(note) == ReportHead{});
}

}  // namespace naru::broker::evidence_test
