// broker/config/definitions.hpp
//
// Parses one definition that was made through the API. The JSON of a stream or rule has the options
// of its section, and the same checks apply.
//
// Reads no file but the time zone database. Any thread.
#pragma once

#include "broker/auth/acl.hpp"
#include "broker/config/config.hpp"
#include "broker/config/sink_definition.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

// A list stands for a repeated option, and null for one that is not set.
Result<DefinedOptions> parse_defined_options(BytesView json);
Result<StreamConfig> parse_stream_definition(const std::string& name, BytesView json);
// Checks the rule by itself, without regard to the streams and rules that exist.
Result<RuleConfig> parse_rule_definition(const std::string& name, BytesView json);
// These two do not check that zones exist.
Result<AlertConfig> parse_alert_definition(const std::string& name, BytesView json);
Result<TripConfig> parse_trip_definition(const std::string& name, BytesView json);
// Checks only the names and the number of the options.
Result<MappingConfig> parse_mapping_definition(const std::string& name, BytesView json);
// Returns the line of a password file.
Result<std::string> parse_user_definition(const std::string& name, BytesView json);
Result<AclEntry> parse_acl_definition(const std::string& name, BytesView json);

// These two read what they can of a definition that cannot be loaded.
//
// Returns a rule that compiles, and has `fault` in its `problem`. It has the filters of the
// definition, or `#` in place of one that is unreadable.
RuleConfig outline_rule(const std::string& name, BytesView json, const std::string& fault);
// A field that is unreadable is empty.
AclEntry outline_acl_entry(const std::string& name, BytesView json);

}  // namespace naru::broker
