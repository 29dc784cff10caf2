// broker/api/firmware/fleet_versions.cpp
//
// GET /v1/firmware-versions counts the devices by the value of one reported field.
#include <nlohmann/json.hpp>

#include "broker/api/firmware/firmware_routes.hpp"
#include "broker/calls/fleet_calls.hpp"
#include "broker/fleet/device/state_condition.hpp"
#include "broker/fleet/firmware/firmware_messages.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/version_order.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t versions_counted_max = 1'000, versions_listed_max = 100;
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

void count_version(const JsonSpan& value, Json& answer) {
  const auto add = [](Json& count) {
    count = count.is_null() ? 1 : count.get<std::uint64_t>() + 1;
  };
  if (value.kind <= JsonSpan::Kind::null) return add(answer["unknown"]);
  Bytes scratch;
  const Bytes version{value.kind == JsonSpan::Kind::text ? said(value, scratch)
                                                         : without_zero_fraction(value.raw)};
  Json& versions = answer["versions"];
  const bool has_room = versions.size() < versions_counted_max || versions.contains(version);
  add(has_room && version.size() <= version_bytes_max ? versions[version] : answer["others"]);
}

}  // namespace

Answer answer_versions_call(Control* control, Json call) {
  const JsonPath path = parse_version_field(call.at("field").get<Bytes>()).value_or(JsonPath{});
  LaneVisitor count = [path](ShardCore& /*core*/, LaneState& lane, Json& answer) {
    for (const auto& [id, device] : lane.devices().devices()) {
      const Bytes* const row = lane.devices().find({DeviceRowKind::state, id});
      if (row == nullptr) continue;
      const Result<DeviceState> state = decode_state(row);
      Texts texts;
      count_version(state ? read_state_field(state->reported.leaves(), path, texts) : JsonSpan{},
                    answer);
    }
  };
  return visit_lanes(control, std::move(call),
                     {{"versions", Json::object()}, {"others", 0U}, {"unknown", 0U}},
                     std::move(count));
}

Answer count_firmware_versions(Call call) {
  const bool has_field = call.request.query.contains("field");
  const Bytes field =
      has_field ? text_parameter(call.request.query, "field") : Bytes{firmware_field};
  if (!parse_version_field(field))
    co_return refuse(400, "field must name one reported value, such as firmware or modem.version");
  const Json request{{"op", "versions"}, {"field", field}};
  auto calling = call_fleet(call.control, ~LaneSet{}, request, answer_versions_call);
  const LaneReplies replies = co_await std::move(calling);
  if (replies.gaps.must_refuse()) co_return refuse(replies.gaps.error());
  std::map<Bytes, std::uint64_t> counts;
  std::uint64_t others = 0, unknown = 0;
  for (const Json& part : replies.bodies()) {
    others += part.at("others").get<std::uint64_t>();
    unknown += part.at("unknown").get<std::uint64_t>();
    for (const auto& [version, count] : part.at("versions").items())
      counts[version] += count.get<std::uint64_t>();
  }
  using Count = std::pair<Bytes, std::uint64_t>;
  std::vector<Count> sorted{counts.begin(), counts.end()};
  std::ranges::stable_sort(sorted, [](const Count& a, const Count& b) {
    return a.second != b.second ? a.second > b.second : compare_versions(a.first, b.first) < 0;
  });
  Json versions = Json::array();
  for (const auto& [version, count] : sorted) {
    if (versions.size() == versions_listed_max) {
      others += count;
    } else {
      versions.push_back({{"version", version}, {"devices", count}});
    }
  }
  Json body{{"field", field}, {"versions", versions}, {"others", others}, {"unknown", unknown}};
  replies.gaps.add_to(body);
  co_return reply(body);
}

}  // namespace naru::broker
