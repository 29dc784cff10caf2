// broker/api/api_schemas.hpp
//
// The JSON schemas of the API's bodies and query parameters, for the OpenAPI document.
//
// No IO. Any thread.
#pragma once

#include "broker/net/http/json_text.hpp"

namespace naru::broker {

// Returns an object with each schema under its name.
Json body_schemas();
// Returns the fields of a schema, separated by spaces. Empty if there is no such schema.
Bytes body_field_names(BytesView schema);
// Returns the parameter's schema and description, or null for one that only nodes send.
// The name of a path parameter is in braces.
Json describe_parameter(BytesView operation, BytesView name);

}  // namespace naru::broker
