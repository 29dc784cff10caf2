// broker/fleet/mapping/command_template.cpp
#include "broker/fleet/mapping/command_template.hpp"

#include <algorithm>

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

Result<CommandTemplate> CommandTemplate::parse(BytesView text,
                                               Result<TextTemplate> (*make)(KeyTemplate)) {
  TextFault fault;
  std::optional<KeyTemplate> parsed = KeyTemplate::parse(text, fault);
  if (!parsed) return wrong_template(fault.text);
  if (const auto checked = check_mapping_fields(parsed->fields(), false); !checked)
    return checked.error();
  Result<TextTemplate> made = make(std::move(*parsed));
  if (!made) return made.error();
  return CommandTemplate{std::move(*made)};
}

bool CommandTemplate::reads_name() const {
  return std::ranges::any_of(text_.fields().paths(),
                             [](const JsonPath& path) { return is_step(path, 1, "name"); });
}

Result<Bytes> CommandTemplate::fill(BytesView document) const {
  DocumentScope values{document, text_.fields()};
  if (!values.is_json) return wrong_template("the command's payload is nested too deeply");
  return text_.fill(values.scope);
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
