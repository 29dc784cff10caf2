// broker/config/definitions.hpp
//
// Reads the definitions that were made through the API, and adds their streams, rules and sinks to
// a configuration. The JSON of a stream or rule has the options of its section, and the same checks
// apply.
//
// Reads no file but the time zone database. Any thread.
#pragma once

#include <span>

#include "broker/auth/acl.hpp"
#include "broker/config/config.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

// Never fails, so that a node starts with whatever is stored. It adds a sentence to `conflicts` for
// each definition that is wrong or that the file overrides, and leaves it out. A rule whose stream
// is missing is a conflict too, but gets a stream with the defaults, so nothing is lost.
// A sink that the file does not permit is a conflict, and is added with its `refusal`.
// An unchanged zone among `known_zones` is not compiled again.
Config with_definitions(Config config, const storage::Definitions& definitions,
                        std::vector<Error>& conflicts,
                        std::span<const ZoneConfig> known_zones = {});

// Checks the rule by itself, without regard to the streams and rules that exist.
Result<RuleConfig> parse_rule_definition(const std::string& name, BytesView json);
// These two do not check that zones exist.
Result<AlertConfig> parse_alert_definition(const std::string& name, BytesView json);
Result<TripConfig> parse_trip_definition(const std::string& name, BytesView json);
// Returns the line of a password file.
Result<std::string> parse_user_definition(const std::string& name, BytesView json);
Result<AclEntry> parse_acl_definition(const std::string& name, BytesView json);

}  // namespace naru::broker
