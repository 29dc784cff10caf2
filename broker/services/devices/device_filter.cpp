// broker/services/devices/device_filter.cpp
#include "broker/services/devices/device_filter.hpp"

#include "broker/calls/ask.hpp"
#include "broker/fleet/device/state_condition.hpp"
#include "broker/fleet/device/tag_change.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/saved_text.hpp"

namespace naru::broker {
namespace {

const ZoneSet* zones_of(const ShardCore& core) { return core.settings().fleet.zones.get(); }

// A slip adds or drops up to two characters, changes one, or swaps two.
bool differs_by_slip(BytesView first, BytesView second) {
  const auto is_same = [](char one, char other) {
    return lower_letter(one) == lower_letter(other);
  };
  while (!first.empty() && !second.empty() && is_same(first.front(), second.front())) {
    first.remove_prefix(1);
    second.remove_prefix(1);
  }
  while (!first.empty() && !second.empty() && is_same(first.back(), second.back())) {
    first.remove_suffix(1);
    second.remove_suffix(1);
  }
  return first.size() + second.size() <= 2 || (first.size() == 2 && second.size() == 2 &&
                                               first[0] == second[1] && first[1] == second[0]);
}

// Plates are written with and without spaces and hyphens.
Bytes search_form(BytesView text) {
  Bytes form = fold_case(text);
  std::erase_if(form, [](char each) { return each == ' ' || each == '-'; });
  return form;
}

}  // namespace

FixFilter committed_fixes(const DeviceTable& devices, BytesView device) {
  return FixFilter::decode(devices.find({DeviceRowKind::last_fix, device}),
                           devices.find({DeviceRowKind::fix_doubt, device}));
}

bool contains_in_any_case(BytesView text, BytesView part) {
  return part.empty() || !std::ranges::search(text, part, {}, lower_letter, lower_letter).empty();
}

bool DeviceFilter::matches_id(BytesView device) const {
  return near.empty() || differs_by_slip(near, device);
}

std::optional<bool> DeviceFilter::test(const ShardCore& core, const DeviceTable& devices,
                                       BytesView device) const {
  if (selects_all()) return true;
  const Bytes* const tags_row = devices.find({DeviceRowKind::tags, device});
  if (!matches_id(device)) return false;
  const DeviceTags own = decode_tags(tags.empty() && part.empty() ? nullptr : tags_row);
  const auto has_part = [this](BytesView text) {
    return part.empty() || search_form(text).find(part) != Bytes::npos;
  };
  if (!has_part(device) && std::ranges::none_of(own.tags, has_part, &DeviceTag::value))
    return false;
  for (const auto& [key, wanted] : tags) {
    const Bytes* const value = own.find(key);
    if (value == nullptr ? !wanted.empty() : *value != wanted) return false;
  }
  if (!condition) return true;
  const Result<DeviceState> state = decode_state(devices.find({DeviceRowKind::state, device}));
  const FixFilter fixes = committed_fixes(devices, device);
  const ConditionContext context{zones_of(core), tags_row, &fixes};
  if (!state) return std::nullopt;
  return condition->test(device, state->reported, context);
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
  const Bytes find = text_parameter(parsed->query, "find");
  if (find.size() > search_bytes_max) return Error{Errc::invalid, "find can have at most 64 bytes"};
  filter.part = search_form(find);
  if (filter.part.empty() && !find.empty())
    return Error{Errc::invalid, "find needs more than spaces and hyphens"};
  filter.near = text_parameter(parsed->query, "near");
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
  const Bytes fault = co_await ask<Bytes>(control, 0, std::move(question));
  if (fault.empty()) co_return std::nullopt;
  co_return refuse(400, "where: " + fault);
}

}  // namespace naru::broker
