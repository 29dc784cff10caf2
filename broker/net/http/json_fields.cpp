// broker/net/http/json_fields.cpp
#include "broker/net/http/json_fields.hpp"

#include <nlohmann/json.hpp>

#include "broker/net/http/query_warning.hpp"
#include "broker/text/json/exact_json.hpp"

namespace naru::broker {

JsonFields::JsonFields(BytesView text, BytesView known, BytesView example) {
  auto json = parse_json(text);
  if (!json || !json->is_object()) {
    require(false, "the body must be a JSON object, nested at most " +
                       std::to_string(json_depth_max) + " levels, such as " + Bytes{example});
    return;
  }
  object_ = std::make_shared<const Json>(std::move(*json));
  for (const auto& [name, value] : object_->items()) {
    if (is_known_parameter(known, name)) continue;
    require(false, "unknown field '" + name.substr(0, 80) + "'; the fields are: " + Bytes{known});
    break;
  }
}

const Json* JsonFields::find(const char* name) const {
  if (!object_) return nullptr;
  const auto found = object_->find(name);
  return found == object_->end() || found->is_null() ? nullptr : &*found;
}

std::optional<Bytes> JsonFields::text(const char* name) {
  const Json* const value = find(name);
  if (value != nullptr && value->is_string()) return value->get<Bytes>();
  require(value == nullptr, Bytes{name} + " must be a string");
  return std::nullopt;
}

std::optional<std::uint64_t> JsonFields::number(const char* name, std::uint64_t min,
                                                std::uint64_t max) {
  const Json* const value = find(name);
  if (value != nullptr) {
    const auto number = as_whole_number(*value);
    if (number && *number >= min && *number <= max) return number;
  }
  require(value == nullptr, Bytes{name} + " must be a whole number from " + std::to_string(min) +
                                " to " + std::to_string(max));
  return std::nullopt;
}

std::optional<bool> JsonFields::flag(const char* name) {
  const Json* const value = find(name);
  if (value != nullptr && value->is_boolean()) return value->get<bool>();
  require(value == nullptr, Bytes{name} + " must be true or false");
  return std::nullopt;
}

void JsonFields::require(bool condition, BytesView message) {
  if (!condition && !error_) error_ = Error{Errc::invalid, Bytes{message}};
}

}  // namespace naru::broker
