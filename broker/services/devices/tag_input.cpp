// broker/services/devices/tag_input.cpp
#include "broker/services/devices/tag_input.hpp"

#include <nlohmann/json.hpp>

#include "broker/fleet/device/tag_change.hpp"
#include "broker/text/csv_table.hpp"

namespace naru::broker {

namespace {

Bytes string_literal(BytesView text) {
  Bytes literal = "'";
  for (const char each : text) literal.append(each == '\'' ? 2 : 1, each);
  return literal + "'";
}

}  // namespace

Result<std::vector<DeviceTag>> parse_tags_json(const Json& object) {
  if (!object.is_object())
    return Error{Errc::invalid, R"(tags must be an object, such as {"depot":"north"})"};
  std::vector<DeviceTag> tags;
  for (const auto& [key, value] : object.items()) {
    if (!value.is_string() && !value.is_null()) {
      return Error{Errc::invalid, "tag " + list_cells({key}) +
                                      " must be a string or null; put its value in quotes"};
    }
    tags.push_back({key, value.is_null() ? Bytes{} : value.get<Bytes>()});
  }
  if (const auto checked = check_tags(tags); !checked) return checked.error();
  return tags;
}

Bytes condition_with_tags(const std::vector<DeviceTag>& tags, const Bytes& where) {
  Bytes text;
  for (const auto& [key, value] : tags) {
    text.append(text.empty() ? "tag(" : " and tag(").append(string_literal(key));
    text.append(") = ").append(string_literal(value));
  }
  return text.empty() || where.empty() ? text + where : text + " and (" + where + ")";
}

}  // namespace naru::broker
