// broker/api/schema/schema_tables.hpp
//
// The API's bodies, events, enums and parameters, from which the OpenAPI document is made.
//
// A type is str, int (not negative), signed, num, bool, any, the name of a schema or an enum,
// [TYPE] for a list, or {TYPE} for an object with any keys. With '?' at its end it can be null.
//
// Constants. Any thread.
#pragma once

#include <span>
#include <vector>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Each line of `fields` is "NAME:TYPE DESCRIPTION", with '!' in place of ':' for a required field.
// The name '*' stands for all other fields. The line "+SCHEMA" includes that schema's fields.
// `next`, `missing` and a field whose type names a schema or an enum need no description.
struct BodySchema {
  BytesView name, description, fields;
};

// Each is defined in the folder of its resource.
extern const std::initializer_list<BodySchema> access_schemas, ca_schemas, alert_schemas,
    device_schemas, client_schemas, command_schemas, cluster_schemas, topic_schemas, stream_schemas,
    sink_schemas, firmware_schemas;

struct EnumSchema {
  BytesView name;
  Bytes values;  // Separated by spaces.
  BytesView description;
};

std::vector<EnumSchema> enum_schemas();

// A path parameter's name is in braces. The first row that fits applies.
struct ParameterSchema {
  BytesView name, type, description;
  BytesView operations = {};  // Their ids, separated by spaces. Empty for all.
  bool is_required = false;
};

std::span<const ParameterSchema> parameter_schemas();

}  // namespace naru::broker
