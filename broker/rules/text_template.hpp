// broker/rules/text_template.hpp
//
// TextTemplate fills a topic or a body with the values of its ${...} expressions. A value cannot
// change the structure around it.
//
// No IO. Immutable, so any thread may use it.
#pragma once

#include "broker/rules/key_template.hpp"

namespace naru::broker {

class TextTemplate {
 public:
  // No value can add a level or a wildcard to a topic, or make it a reserved one.
  static Result<TextTemplate> for_topic(KeyTemplate parsed);
  // A text that begins with '{' or '[' is JSON. A value then becomes a JSON value, or a part of the
  // string in which it stands.
  static Result<TextTemplate> for_body(KeyTemplate parsed);
  // For application/x-www-form-urlencoded: each value is percent-encoded.
  static TextTemplate for_form(KeyTemplate parsed);

  // Fails if an expression has a fault, or is null where text is needed.
  // REQUIRES: the scope has the values of fields().
  Result<Bytes> fill(Scope& scope) const;
  // Reads the fields from the message's payload.
  Result<Bytes> fill(const storage::MessageView& message) const;

  const FieldList& fields() const { return parsed_.fields(); }
  bool makes_json() const;

 private:
  enum class Form : std::uint8_t { topic_level, text, json_value, json_string, percent_encoded };

  explicit TextTemplate(KeyTemplate parsed) : parsed_(std::move(parsed)) {}
  static Result<void> append(Bytes& out, const Value& value, Form form);

  KeyTemplate parsed_;
  std::vector<Form> forms_;  // One for each expression.
};

}  // namespace naru::broker
