// broker/fleet/mapping/command_template.cpp
#include "broker/fleet/mapping/command_template.hpp"

#include <algorithm>

#include "broker/mqtt/topics.hpp"
#include "broker/rules/expression_parser.hpp"
#include "broker/text/json/json_object_writer.hpp"

namespace naru::broker {
namespace {

Error wrong_template(Bytes text) { return {Errc::invalid, std::move(text)}; }

bool is_step(const JsonPath& path, std::size_t at, BytesView name) {
  const Bytes* const step = at < path.size() ? std::get_if<Bytes>(&path[at]) : nullptr;
  return step != nullptr && *step == name;
}

Result<void> check_mapping_fields(const FieldList& fields, bool has_result) {
  const auto is_known = [has_result](const JsonPath& path) {
    if (is_step(path, 0, "command"))
      return is_step(path, 1, "id") || is_step(path, 1, "name") || is_step(path, 1, "payload");
    return is_step(path, 0, "device") || (has_result && is_step(path, 0, "result"));
  };
  if (std::ranges::all_of(fields.paths(), is_known) && fields.columns().empty() &&
      !fields.reads_message())
    return {};
  return wrong_template(Bytes{"it can read only device, command.id, command.name"} +
                        (has_result ? ", command.payload and result" : " and command.payload"));
}

Result<KeyTemplate> parse_mapping_template(BytesView text) {
  TextFault fault;
  std::optional<KeyTemplate> parsed = KeyTemplate::parse(text, fault);
  if (!parsed) return wrong_template(fault.text);
  if (const auto checked = check_mapping_fields(parsed->fields(), false); !checked)
    return checked.error();
  return std::move(*parsed);
}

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

// The values of a document, for as long as expressions are evaluated.
struct DocumentScope {
  DocumentScope(BytesView document, const FieldList& fields)
      : found(fields.paths().size()), is_json(scan_json(document, fields.paths(), found)) {}

  std::vector<JsonSpan> found;
  bool is_json;
  storage::MessageView message;
  Texts texts;
  Scope scope{message, found, texts};
};

}  // namespace

Bytes mapping_document(const storage::CommandRow& command, BytesView result) {
  JsonObjectWriter document, members;
  members.text("id", command.id);
  members.text("name", command.name);
  members.raw("payload", command.payload);
  document.text("device", command.device);
  document.raw("command", members.finish());
  document.raw("result", result);
  return document.finish();
}

Result<CommandTemplate> CommandTemplate::parse_topic(BytesView text) {
  Result<KeyTemplate> parsed = parse_mapping_template(text);
  if (!parsed) return parsed.error();
  std::vector<Form> forms;
  for (const KeyTemplate::Part& part : parsed->parts()) {
    const Bytes* const literal = std::get_if<Bytes>(&part);
    if (literal == nullptr) {
      forms.push_back(Form::topic_level);
    } else if (literal->find('$') != Bytes::npos || !mqtt::valid_topic(*literal)) {
      return wrong_template("a topic cannot contain '+' or '#', or a '$' outside of ${...}");
    }
  }
  return CommandTemplate{std::move(*parsed), std::move(forms)};
}

Result<CommandTemplate> CommandTemplate::parse_payload(BytesView text) {
  Result<KeyTemplate> parsed = parse_mapping_template(text);
  if (!parsed) return parsed.error();
  const bool has_structure = text.starts_with('{') || text.starts_with('[');
  std::vector<Form> forms;
  // A value in the sample is one that fits nowhere but in the place of a whole value or of text.
  Bytes sample;
  for (const KeyTemplate::Part& part : parsed->parts()) {
    if (const Bytes* const literal = std::get_if<Bytes>(&part)) {
      sample += *literal;
    } else if (!has_structure) {
      forms.push_back(Form::text);
    } else {
      const bool is_in_string = ends_in_string(sample);
      forms.push_back(is_in_string ? Form::json_string : Form::json_value);
      sample += is_in_string ? "x" : "{}";
    }
  }
  if (has_structure && !is_json(sample)) {
    return wrong_template(
        "it is not valid JSON; ${...} can stand for a whole value, or inside of a string");
  }
  return CommandTemplate{std::move(*parsed), std::move(forms)};
}

bool CommandTemplate::reads_name() const {
  return std::ranges::any_of(parsed_.fields().paths(),
                             [](const JsonPath& path) { return is_step(path, 1, "name"); });
}

Result<void> CommandTemplate::append(Bytes& out, const Value& value, Form form) {
  if (form == Form::json_value) {
    append_json(out, value);
    return {};
  }
  if (value.is_null()) return wrong_template("has no value");
  Bytes text;
  append_plain(text, value);
  if (form == Form::topic_level && (value.kind == Value::Kind::json || !mqtt::valid_topic(text) ||
                                    text.find_first_of("/$") != Bytes::npos))
    return wrong_template("must be one level of a topic, without '/', '+', '#' and '$'");
  if (form == Form::json_string) {
    Bytes quoted;
    append_json_text(quoted, text);
    text = quoted.substr(1, quoted.size() - 2);
  }
  out += text;
  return {};
}

Result<Bytes> CommandTemplate::fill(BytesView document) const {
  DocumentScope values{document, parsed_.fields()};
  if (!values.is_json) return wrong_template("the command's payload is nested too deeply");
  Bytes out;
  auto form = forms_.begin();
  for (const KeyTemplate::Part& part : parsed_.parts()) {
    if (const Bytes* const literal = std::get_if<Bytes>(&part)) {
      out += *literal;
      continue;
    }
    const auto& expression = std::get<Expression>(part);
    const Value value = expression.evaluate(values.scope);
    if (values.scope.fault) return wrong_template(*values.scope.fault);
    if (const Result<void> added = append(out, value, *form++); !added)
      return wrong_template(Bytes{expression.text()} + " " + added.error().text);
  }
  return out;
}

Result<ResultCondition> ResultCondition::parse(BytesView text) {
  ResultCondition parsed;
  ExpressionParser parser{text, parsed.fields_};
  parsed.condition_ = parser.expression();
  parser.end();
  if (const auto& fault = parser.fault()) return wrong_template(fault->text);
  if (const auto checked = check_mapping_fields(parsed.fields_, true); !checked)
    return checked.error();
  return parsed;
}

bool ResultCondition::holds(BytesView document) const {
  DocumentScope values{document, fields_};
  values.scope.is_strict = true;
  return values.is_json && condition_.holds(values.scope, "condition") && !values.scope.fault;
}

}  // namespace naru::broker
