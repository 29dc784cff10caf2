// broker/rules/text_template.cpp
#include "broker/rules/text_template.hpp"

#include "broker/mqtt/topics.hpp"
#include "broker/text/json/device_json.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/percent.hpp"

namespace naru::broker {
namespace {

Error template_error(Bytes text) { return {Errc::invalid, std::move(text)}; }

// Returns true if a JSON string is open after the text.
bool ends_in_string(BytesView text) {
  bool is_in_string = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (is_in_string && text[at] == '\\') {
      ++at;
    } else if (text[at] == '"') {
      is_in_string = !is_in_string;
    }
  }
  return is_in_string;
}

}  // namespace

Result<TextTemplate> TextTemplate::for_topic(KeyTemplate parsed) {
  TextTemplate made{std::move(parsed)};
  for (const KeyTemplate::Part& part : made.parsed_.parts()) {
    const Bytes* const literal = std::get_if<Bytes>(&part);
    if (literal == nullptr) {
      made.forms_.push_back(Form::topic_level);
    } else if (literal->find('$') != Bytes::npos || !mqtt::valid_topic(*literal)) {
      return template_error("a topic cannot contain '+' or '#', or a '$' outside of ${...}");
    }
  }
  return made;
}

Result<TextTemplate> TextTemplate::for_body(KeyTemplate parsed) {
  TextTemplate made{std::move(parsed)};
  const bool has_structure = made.makes_json();
  // A value in the sample is one that fits nowhere but in the place of a whole value or of text.
  Bytes sample;
  for (const KeyTemplate::Part& part : made.parsed_.parts()) {
    if (const Bytes* const literal = std::get_if<Bytes>(&part)) {
      sample += *literal;
    } else if (!has_structure) {
      made.forms_.push_back(Form::text);
    } else {
      const bool is_in_string = ends_in_string(sample);
      made.forms_.push_back(is_in_string ? Form::json_string : Form::json_value);
      // Neither fits after a backslash, where a value would complete an escape sequence.
      sample += is_in_string ? "x" : "{}";
    }
  }
  if (has_structure && !is_json(sample)) {
    return template_error(
        "it is not valid JSON; ${...} can stand for a whole value, or inside of a string");
  }
  return made;
}

TextTemplate TextTemplate::for_form(KeyTemplate parsed) {
  TextTemplate made{std::move(parsed)};
  for (const KeyTemplate::Part& part : made.parsed_.parts()) {
    if (std::holds_alternative<Expression>(part)) made.forms_.push_back(Form::percent_encoded);
  }
  return made;
}

bool TextTemplate::makes_json() const {
  const Bytes* const start = std::get_if<Bytes>(&parsed_.parts().front());
  return start != nullptr && (start->starts_with('{') || start->starts_with('['));
}

Result<void> TextTemplate::append(Bytes& out, const Value& value, Form form) {
  if (form == Form::json_value) {
    append_json(out, value);
    return {};
  }
  if (value.is_null()) return template_error("has no value");
  Bytes text;
  append_plain(text, value);
  if (form == Form::topic_level && (value.kind == Value::Kind::json || !mqtt::valid_topic(text) ||
                                    text.find_first_of("/$") != Bytes::npos))
    return template_error("must be one level of a topic, without '/', '+', '#' and '$'");
  if (form == Form::json_string) {
    Bytes quoted;
    append_json_text(quoted, text);
    text = quoted.substr(1, quoted.size() - 2);
  }
  out += form == Form::percent_encoded ? percent_encode(text) : text;
  return {};
}

Result<Bytes> TextTemplate::fill(Scope& scope) const {
  Bytes out;
  auto form = forms_.begin();
  for (const KeyTemplate::Part& part : parsed_.parts()) {
    if (const Bytes* const literal = std::get_if<Bytes>(&part)) {
      out += *literal;
      continue;
    }
    const auto& expression = std::get<Expression>(part);
    const Value value = expression.evaluate(scope);
    if (scope.fault) return template_error(*scope.fault);
    if (const Result<void> added = append(out, value, *form++); !added)
      return template_error(Bytes{expression.text()} + " " + added.error().text);
  }
  return out;
}

Result<Bytes> TextTemplate::fill(const storage::MessageView& message) const {
  std::vector<JsonSpan> found(fields().paths().size());
  Result<Bytes> repaired;
  if (!found.empty() && !scan_device_json(message.payload, fields().paths(), found, repaired))
    return repaired.error();
  Texts texts;
  Scope scope{message, found, texts};
  return fill(scope);
}

}  // namespace naru::broker
