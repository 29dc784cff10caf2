// broker/fleet/mapping/command_template.hpp
//
// The templates and conditions of a mapping. Each reads a document of this form, in which only a
// condition has `result`:
//
//   {"device": "plug1", "command": {"id": "c1", "name": "on", "payload": null}, "result": {...}}
//
// No IO. Immutable after parse(), so any thread may use them.
#pragma once

#include "broker/rules/key_template.hpp"
#include "storage/tables/command_records.hpp"

namespace naru::broker {

// REQUIRES: `result` is JSON, or empty.
Bytes mapping_document(const storage::CommandRow& command, BytesView result = {});

class CommandTemplate {
 public:
  // No value can add a level or a wildcard to a topic, or make it a reserved one.
  static Result<CommandTemplate> parse_topic(BytesView text);
  // A text that begins with '{' or '[' is JSON. A value then becomes a JSON value, or a part of the
  // string in which it stands, so it cannot change the structure.
  static Result<CommandTemplate> parse_payload(BytesView text);

  Result<Bytes> fill(BytesView document) const;
  bool reads_name() const;

 private:
  enum class Form : std::uint8_t { topic_level, text, json_value, json_string };

  CommandTemplate(KeyTemplate parsed, std::vector<Form> forms)
      : parsed_(std::move(parsed)), forms_(std::move(forms)) {}
  static Result<void> append(Bytes& out, const Value& value, Form form);

  KeyTemplate parsed_;
  std::vector<Form> forms_;  // One for each expression.
};

class ResultCondition {
 public:
  static Result<ResultCondition> parse(BytesView text);

  // As in a guard, a comparison with a missing value or with one of another type never holds.
  bool holds(BytesView document) const;

 private:
  Expression condition_;
  FieldList fields_;
};

}  // namespace naru::broker
