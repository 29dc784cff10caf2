// broker/services/firmware/count_versions.cpp
#include "broker/services/firmware/count_versions.hpp"

#include "broker/fleet/device/state_condition.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t versions_counted_max = 1'000;
constexpr std::size_t version_bytes_max = 128;

std::optional<JsonPath> parse_version_field(BytesView text) {
  const auto condition = StateCondition::parse(text);
  if (!condition || condition->fields().paths().size() != 1 ||
      text.find_first_of("=<>(") != BytesView::npos || condition->fields().paths()[0].empty())
    return std::nullopt;
  return condition->fields().paths()[0];
}

// The numbers 34 and 34.0 are one version. Another fraction keeps its digits, as in 1.10.
BytesView without_zero_fraction(BytesView number) {
  const std::size_t end = number.find_last_not_of('0');
  return end != BytesView::npos && number[end] == '.' ? number.substr(0, end) : number;
}

void count_version(const JsonSpan& value, CountVersions::Reply& counts) {
  if (value.kind <= JsonSpan::Kind::null) {
    ++counts.unknown;
    return;
  }
  Bytes scratch;
  const Bytes version{value.kind == JsonSpan::Kind::text ? said(value, scratch)
                                                         : without_zero_fraction(value.raw)};
  const bool fits =
      counts.versions.size() < versions_counted_max || counts.versions.contains(version);
  ++(fits && version.size() <= version_bytes_max ? counts.versions[version] : counts.others);
}

}  // namespace

bool is_version_field(BytesView text) { return parse_version_field(text).has_value(); }

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<CountVersions::Reply>> CountVersions::serve(Call call, Request request) {
  const JsonPath path = parse_version_field(request.field).value_or(JsonPath{});
  LaneVisitor<Reply> count = [path](ShardCore& /*core*/, LaneState& lane, Reply& counts) {
    for (const auto& [id, device] : lane.devices().devices()) {
      const Bytes* const row = lane.devices().find({DeviceRowKind::state, id});
      if (row == nullptr) continue;
      const Result<DeviceState> state = decode_state(row);
      Texts texts;
      count_version(state ? read_state_field(state->reported.leaves(), path, texts) : JsonSpan{},
                    counts);
    }
  };
  return visit_lanes<Reply>(call.control, std::move(request.lanes), std::move(count));
}

}  // namespace naru::broker
