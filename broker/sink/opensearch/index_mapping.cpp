// broker/sink/opensearch/index_mapping.cpp
#include "broker/sink/opensearch/index_mapping.hpp"

#include <array>
#include <charconv>

namespace naru::broker {
namespace {

// `type` is JSON, or empty for an object.
FieldType parse_mapped_type(BytesView type) {
  if (type.empty() || type == R"("object")") return FieldType::object;
  if (type == R"("double")") return FieldType::number;
  if (type == R"("keyword")") return FieldType::text;
  if (type == R"("boolean")") return FieldType::boolean;
  return type == R"("date")" ? FieldType::date : FieldType::custom;
}

// scan_depth_max bounds the recursion.
void add_mapped_field(BytesView definition, FieldId id, IndexMapping& mapping) {
  static const std::array<JsonPath, 4> paths = {JsonPath{"type"}, JsonPath{"properties"},
                                                JsonPath{"dynamic"}, JsonPath{"enabled"}};
  std::array<JsonSpan, 4> found;
  if (!scan_json(definition, paths, found)) return;
  const auto& [type, properties, dynamic, enabled] = found;
  const bool is_dynamic =
      enabled.raw != "false" && (dynamic.raw.empty() || dynamic.raw == R"("true")");
  mapping.fields[id] = is_dynamic ? parse_mapped_type(type.raw) : FieldType::custom;
  if (properties.kind != JsonSpan::Kind::object) return;
  JsonWalk::Entry member;
  Bytes scratch;
  for (JsonWalk walk{properties.raw}; walk.next(member);) {
    const BytesView name = said({JsonSpan::Kind::text, member.name}, scratch);
    add_mapped_field(member.value.raw, field_id(id, name), mapping);
  }
}

}  // namespace

std::optional<IndexMapping> IndexMapping::parse(BytesView response, FieldId root) {
  if (!response.starts_with('{') || !is_json(response)) return std::nullopt;
  JsonWalk::Entry member, last;
  for (JsonWalk walk{response}; walk.next(member);) {
    if (member.value.kind == JsonSpan::Kind::object && member.name > last.name) last = member;
  }
  static const std::array<JsonPath, 2> paths = {
      JsonPath{"mappings"}, JsonPath{"settings", "index", "mapping", "total_fields", "limit"}};
  std::array<JsonSpan, 2> found;
  const auto& [mappings, limit] = found;
  if (last.name.empty() || !scan_json(last.value.raw, paths, found) || mappings.raw.empty()) {
    return std::nullopt;
  }
  IndexMapping mapping;
  add_mapped_field(mappings.raw, root, mapping);
  if (limit.kind == JsonSpan::Kind::text) {
    std::from_chars(limit.raw.begin() + 1, limit.raw.end(), mapping.fields_max);
  }
  return mapping;
}

}  // namespace naru::broker
