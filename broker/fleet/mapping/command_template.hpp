// broker/fleet/mapping/command_template.hpp
//
// The templates and conditions of a mapping. Each reads a document of this form, in which only a
// condition has `result`:
//
//   {"device": "plug1", "command": {"id": "c1", "name": "on", "payload": null}, "result": {...}}
//
// No IO. Immutable after parse(), so any thread may use them.
#pragma once

#include "broker/rules/text_template.hpp"
#include "storage/tables/command_records.hpp"

namespace naru::broker {

// REQUIRES: `result` is JSON, or empty.
Bytes mapping_document(const storage::CommandRow& command, BytesView result = {});

class CommandTemplate {
 public:
  // See TextTemplate for what a value can become.
  static Result<CommandTemplate> parse_topic(BytesView text) {
    return parse(text, TextTemplate::for_topic);
  }
  static Result<CommandTemplate> parse_payload(BytesView text) {
    return parse(text, TextTemplate::for_body);
  }

  Result<Bytes> fill(BytesView document) const;
  bool reads_name() const;

 private:
  explicit CommandTemplate(TextTemplate text) : text_(std::move(text)) {}
  static Result<CommandTemplate> parse(BytesView text, Result<TextTemplate> (*make)(KeyTemplate));

  TextTemplate text_;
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
