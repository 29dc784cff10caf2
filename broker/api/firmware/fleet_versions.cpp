// broker/api/firmware/fleet_versions.cpp
//
// GET /v1/firmware-versions counts the devices by the value of one reported field.
#include <nlohmann/json.hpp>

#include "broker/api/firmware/firmware_routes.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/fleet/firmware/firmware_messages.hpp"
#include "broker/services/firmware/count_versions.hpp"
#include "broker/text/version_order.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t versions_listed_max = 100;

}  // namespace

Answer count_firmware_versions(Call call) {
  const bool has_field = call.request.query.contains("field");
  const Bytes field =
      has_field ? text_parameter(call.request.query, "field") : Bytes{firmware_field};
  if (!is_version_field(field))
    co_return refuse(400, "field must name one reported value, such as firmware or modem.version");
  CountVersions::Request request{field};
  const LaneSet lanes = ~LaneSet{};
  const auto replies =
      co_await call_leaders<CountVersions>(std::move(call), lanes, std::move(request));
  if (replies.gaps.must_refuse()) co_return refuse(replies.gaps.error());
  std::map<Bytes, std::uint64_t> counts;
  std::uint64_t others = 0, unknown = 0;
  for (const auto& part : replies.parts) {
    others += part.reply.others;
    unknown += part.reply.unknown;
    for (const auto& [version, count] : part.reply.versions) counts[version] += count;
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
