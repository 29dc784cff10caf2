// broker/api/alerts/open_page.cpp
#include "broker/api/alerts/open_page.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/alerts/alert_routes.hpp"
#include "broker/api/call/list_page.hpp"
#include "broker/mqtt/device_pattern.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {

OpenKey OpenKey::parse(BytesView cursor, bool is_ranked) {
  const BytesView rank = is_ranked ? take_until(cursor, '/') : BytesView{};
  const BytesView name = take_until(cursor, '/');
  return {Bytes{rank}, Bytes{cursor}, Bytes{name}};
}

Result<OpenQuery> OpenQuery::parse(const Query& query, const char* noun, bool is_ranked) {
  const auto limit = number_parameter(query, "limit", {1, 1'000, 100});
  if (!limit) return limit.error();
  const Bytes after = text_parameter(query, "after");
  OpenQuery parsed{text_parameter(query, noun), text_parameter(query, "device"),
                   text_parameter(query, "pattern"), OpenKey::parse(after, is_ranked),
                   static_cast<std::size_t>(*limit)};
  if (!after.empty() && (parsed.after.device.empty() || parsed.after.name.empty()))
    return Error{Errc::invalid, "after must be the `next` of the previous page"};
  if (!parsed.pattern.empty() && !is_device_pattern(parsed.pattern))
    return Error{Errc::invalid, "pattern must be a device pattern, such as car-*"};
  return parsed;
}

bool OpenQuery::selects(BytesView its_device, BytesView its_name) const {
  return (name.empty() || name == its_name) && (device.empty() || device == its_device) &&
         (pattern.empty() || matches_device(pattern, its_device));
}

Json merge_open_pages(const std::vector<Json>& parts, const char* list, const OpenQuery& query,
                      bool is_ranked, const std::function<OpenKey(const Json&)>& key_of) {
  const ListPage page{list, [&](const Json& each) { return key_of(each).cursor(); }, query.limit,
                      [is_ranked](BytesView a, BytesView b) {
                        return OpenKey::parse(a, is_ranked) < OpenKey::parse(b, is_ranked);
                      },
                      [](const Json& each) { return dump(each).size(); }};
  return page.merge(parts);
}

// Other nodes do not see the token, so its pattern travels in the query.
std::optional<HttpResponse> scope_to_granted_devices(HttpRequest& request) {
  if (request.grant.devices.empty()) return std::nullopt;
  const Bytes wanted = text_parameter(request.query, "pattern");
  if (!wanted.empty() && wanted != request.grant.devices) {
    return refuse(403, "a token with a device pattern cannot choose another; omit pattern");
  }
  set_parameter(request, "pattern", request.grant.devices);
  return std::nullopt;
}

}  // namespace naru::broker
