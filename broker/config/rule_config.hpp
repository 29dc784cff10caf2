// broker/config/rule_config.hpp
//
// RuleConfig and StreamConfig are one `rule` and one `stream` section of a configuration. Their
// tables, and what is wrong with several of them together, are in rule_options.cpp.
//
// Sans-IO. Values, part of Config.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/access_config.hpp"
#include "broker/rules/payload/decompress.hpp"
#include "broker/rules/payload_json.hpp"
#include "broker/rules/text_fault.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

class LookupTable;
class ProtobufSchema;
struct RuleText;

struct RuleSchema {
  std::shared_ptr<const ProtobufSchema> compiled;  // Null if there is none, or it is not read yet.
  Bytes digest;                                    // Of the source and its imports.

  bool operator==(const RuleSchema& other) const { return digest == other.digest; }
};

// How a rule's messages are encoded.
struct RuleInputConfig {
  PayloadKind payload = PayloadKind::json;
  PayloadCompression compression = PayloadCompression::none;
  std::string proto_file, proto_message;
  std::vector<std::string> proto_path;
  RuleSchema schema;      // Set by load_config() and parse_rule_definition().
  std::string time_zone;  // Empty for UTC.
  std::string problem;    // Why no message can be read. Set by outline_rule().

  bool operator==(const RuleInputConfig&) const = default;
};

struct RuleConfig : RuleInputConfig {
  std::string name;
  std::vector<std::string> from;    // Filters; at least one.
  std::string where;                // An expression; empty: all of them.
  std::vector<std::string> select;  // What a record has; none: the payload as it is.
  std::string split;                // A member whose elements become records; empty: none.
  Millis pace{0};                   // Between those records; 0: none.
  std::string each_where;           // Like `where` and `select`, for each element.
  std::vector<std::string> each_select;
  std::string lookup;      // A file with a table; empty: none.
  std::string lookup_key;  // Its key column; empty: chosen by the table.
  std::string to;          // The name of a stream.
  std::string key;         // A template such as ${topic[1]}.
  std::string time;        // An expression; empty for the time of arrival.
  std::string position;    // One or two expressions; empty to find it by name.
  std::string each_key;    // Like `key`, for each element; empty if they share `key`.
  std::string transient;   // Fields, with commas between them.
  KeyPlaces places;

  bool operator==(const RuleConfig&) const = default;
};

struct StreamConfig {
  std::string name;
  Millis retention{0};
  std::uint64_t retention_bytes = 0;  // 0: only time ends it.
  std::uint64_t keys_max = 0;
  bool wait_for_sinks = true, follow_disk = false;
  KeyPlaces places;

  bool operator==(const StreamConfig&) const = default;
};

const std::vector<OptionRow<RuleConfig>>& rule_options();
const std::vector<OptionRow<StreamConfig>>& stream_options();

// What is wrong with one text of a rule.
std::optional<TextFault> fault_in_text(const RuleConfig& rule, std::string_view key,
                                       std::string_view text);
// table: what its file holds, where that has been read.
RuleText text_of(const RuleConfig& rule, const LookupTable* table = nullptr);
// Rules need a stream for dead letters: one like the others where it has no section.
void add_dead_letters(std::vector<StreamConfig>& streams);
// `at` is "rule NAME".
std::vector<ConfigFault> faults_between(const std::vector<RuleConfig>& rules,
                                        const std::vector<StreamConfig>& streams);

}  // namespace naru::broker
