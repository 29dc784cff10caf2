// broker/config/rule_schema.hpp
//
// Loads a rule's Protobuf schema, from its proto_file or from its definition in the API.
//
// Only read_rule_schema() reads files. Any thread.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "broker/config/rule_config.hpp"

namespace naru::broker {

// Reads proto_file, and its imports from the same directory or below.
Result<RuleSchema> read_rule_schema(const RuleConfig& rule);

// Removes `proto` and `proto_descriptor_set` from a rule's definition. Returns the source of the
// schema, or an empty string if there is none.
Result<Bytes> take_schema_source(nlohmann::ordered_json& definition);
Result<RuleSchema> compile_rule_schema(BytesView source, BytesView message);

// Returns an error if a rule's options exceed `options_bytes_max`, or its schema 128 KiB.
Result<void> check_rule_size(nlohmann::ordered_json definition, std::size_t options_bytes_max);

}  // namespace naru::broker
