// broker/api/api_schemas.cpp
#include "broker/api/api_schemas.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/schema/schema_tables.hpp"
#include "broker/net/http/query_warning.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

struct SchemaField {
  BytesView name, type, description;
  bool is_required = false;
};

std::vector<BodySchema> all_body_schemas() {
  std::vector<BodySchema> all;
  for (const auto table :
       {access_schemas, ca_schemas, alert_schemas, device_schemas, client_schemas, command_schemas,
        cluster_schemas, topic_schemas, stream_schemas, sink_schemas, firmware_schemas})
    all.insert(all.end(), table.begin(), table.end());
  return all;
}

// Returns no fields for an unknown schema.
std::vector<SchemaField> fields_of_schema(BytesView schema) {
  static const std::vector<BodySchema> bodies = all_body_schemas();
  const auto found = std::ranges::find(bodies, schema, &BodySchema::name);
  std::vector<SchemaField> fields;
  if (found == bodies.end()) return fields;
  for (BytesView lines = found->fields; !lines.empty();) {
    BytesView line = take_until(lines, '\n');
    const BytesView word = take_word(line);
    if (word.starts_with('+')) {
      std::ranges::copy(fields_of_schema(word.substr(1)), std::back_inserter(fields));
    } else if (const std::size_t mark = word.find_first_of(":!"); mark != BytesView::npos) {
      take_until(line, ' ');
      fields.push_back({word.substr(0, mark), word.substr(mark + 1), line, word[mark] == '!'});
    }
  }
  return fields;
}

Json schema_of_type(BytesView type) {
  if (type.ends_with('?')) {
    type.remove_suffix(1);
    return {{"anyOf", Json::array({schema_of_type(type), Json{{"type", "null"}}})}};
  }
  if (type.starts_with('[')) {
    return {{"type", "array"}, {"items", schema_of_type(type.substr(1, type.size() - 2))}};
  }
  if (type.starts_with('{')) {
    return {{"type", "object"},
            {"additionalProperties", schema_of_type(type.substr(1, type.size() - 2))}};
  }
  if (type == "str") return {{"type", "string"}};
  if (type == "int") return {{"type", "integer"}, {"format", "int64"}, {"minimum", 0}};
  if (type == "signed") return {{"type", "integer"}, {"format", "int64"}};
  if (type == "num") return {{"type", "number"}};
  if (type == "bool") return {{"type", "boolean"}};
  if (type == "any") return Json::object();
  return {{"$ref", "#/components/schemas/" + Bytes{type}}};
}

Json schema_of_field(const SchemaField& field) {
  Json schema = schema_of_type(field.type);
  if (!field.description.empty()) {
    schema["description"] = field.description;
  } else if (field.name == "next") {
    schema["description"] = "The `after` of the next page; null or absent on the last page";
  } else if (field.name == "missing") {
    schema["description"] = "The nodes that did not respond";
  }
  return schema;
}

// A later release can add values to an enum, so a response may have any string in its place.
// NOLINTNEXTLINE(misc-no-recursion): bounded by the nesting of a type.
void open_enums(Json& schema) {
  static const std::vector<EnumSchema> enums = enum_schemas();
  if (!schema.is_structured()) return;
  for (Json& inner : schema) open_enums(inner);
  for (const EnumSchema& each : enums) {
    const Json known = schema_of_type(each.name);
    if (!schema.contains("$ref") || schema.at("$ref") != known.at("$ref")) continue;
    schema.erase("$ref");
    schema["anyOf"] = Json::array(
        {known, Json{{"type", "string"}, {"description", "A value of a later release"}}});
  }
}

Json schema_of_body(const BodySchema& body) {
  Json schema{{"type", "object"}, {"description", body.description}};
  for (const SchemaField& field : fields_of_schema(body.name)) {
    if (field.name == "*") {
      schema["additionalProperties"] = schema_of_field(field);
      continue;
    }
    schema["properties"][Bytes{field.name}] = schema_of_field(field);
    if (field.is_required) schema["required"].push_back(field.name);
  }
  if (!body.name.ends_with("Request")) open_enums(schema);
  return schema;
}

Json schema_of_enum(const EnumSchema& row) {
  Json schema{{"type", "string"}, {"description", row.description}};
  for (BytesView values = row.values; !values.empty();) schema["enum"].push_back(take_word(values));
  return schema;
}

}  // namespace

Json body_schemas() {
  Json schemas;
  for (const EnumSchema& row : enum_schemas()) schemas[Bytes{row.name}] = schema_of_enum(row);
  for (const BodySchema& body : all_body_schemas())
    schemas[Bytes{body.name}] = schema_of_body(body);
  return schemas;
}

Bytes body_field_names(BytesView schema) {
  Bytes names;
  for (const SchemaField& field : fields_of_schema(schema)) {
    if (field.name != "*") names.append(names.empty() ? "" : " ").append(field.name);
  }
  return names;
}

Json describe_parameter(BytesView operation, BytesView name) {
  for (const ParameterSchema& row : parameter_schemas()) {
    if (row.name != name) continue;
    if (!row.operations.empty() && !is_known_parameter(row.operations, operation)) continue;
    const bool is_in_path = name.starts_with('{');
    Json parameter{{"name", is_in_path ? name.substr(1, name.size() - 2) : name},
                   {"in", is_in_path ? "path" : "query"},
                   {"description", row.description},
                   {"schema", schema_of_type(row.type)}};
    if (is_in_path) parameter["schema"]["minLength"] = 1;
    if (is_in_path || row.is_required) parameter["required"] = true;
    return parameter;
  }
  return {};
}

}  // namespace naru::broker
