// broker/api/devices/device_filter.cpp
#include "broker/api/devices/device_filter.hpp"

#include "broker/api/call/ask.hpp"
#include "broker/api/devices/position_list.hpp"
#include "broker/fleet/device/state_condition.hpp"
#include "broker/fleet/device/tag_change.hpp"

namespace naru::broker {
namespace {

const ZoneSet* zones_of(const ShardCore& core) { return core.settings().fleet.zones.get(); }

}  // namespace

bool DeviceFilter::matches(const ShardCore& core, const DeviceTable& devices,
                           BytesView device) const {
  if (selects_all()) return true;
  const Bytes* const tags_row = devices.find({DeviceRowKind::tags, device});
  const DeviceTags own = decode_tags(tags.empty() ? nullptr : tags_row);
  for (const auto& [key, wanted] : tags) {
    const Bytes* const value = own.find(key);
    if (value == nullptr ? !wanted.empty() : *value != wanted) return false;
  }
  if (!condition) return true;
  const Result<DeviceState> state = decode_state(devices.find({DeviceRowKind::state, device}));
  const FixFilter fixes = committed_fixes(devices, device);
  const ConditionContext context{zones_of(core), tags_row, &fixes};
  return state && condition->check(device, state->reported, context).empty();
}

Result<DeviceFilter> parse_device_filter(BytesView target) {
  DeviceFilter filter;
  const auto parsed = parse_target(target);
  if (!parsed) return parsed.error();
  for (const auto& [name, value] : parsed->parameters) {
    if (name != "tag" || value.empty()) continue;
    auto tag = parse_tag(value);
    if (!tag) return tag.error();
    filter.tags.push_back(std::move(*tag));
  }
  if (const auto checked = check_tags(filter.tags); !checked) return checked.error();
  const Bytes where = text_parameter(parsed->query, "where");
  if (where.empty()) return filter;
  auto condition = StateCondition::parse(where);
  if (!condition) return Error{Errc::invalid, "where: " + condition.error().text};
  filter.condition = std::move(*condition);
  return filter;
}

awaitable<std::optional<HttpResponse>> refuse_unknown_zones(Control* control, Bytes where) {
  if (where.empty()) co_return std::nullopt;
  Question<Bytes> question = [where = std::move(where)](ShardCore& core) {
    const auto condition = StateCondition::parse(where);
    return condition ? check_zone_references(condition->fields(), zones_of(core))
                     : condition.error().text;
  };
  auto asking = ask<Bytes>(control, 0, std::move(question));
  const Bytes fault = co_await std::move(asking);
  if (fault.empty()) co_return std::nullopt;
  co_return refuse(400, "where: " + fault);
}

}  // namespace naru::broker
