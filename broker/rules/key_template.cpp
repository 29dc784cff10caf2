#include "broker/rules/key_template.hpp"

#include <algorithm>

#include "broker/rules/expression_parser.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/json/device_json.hpp"

namespace naru::broker {

namespace {

constexpr BytesView hint = "write ${field}, ${topic[1]}, ${client_id} or another expression";

bool is_dashed_name(BytesView text) {
  return text.find('-') != BytesView::npos && text.front() != '-' &&
         is_alphanumeric_or(text, "_-.");
}

Bytes quoted_path(BytesView text) {
  Bytes quoted = "\"";
  for (const char c : text) c == '.' ? quoted += "\".\"" : quoted += c;
  return quoted + '"';
}

// Behind the '}' that ends the expression at the front, not one inside a text.
std::size_t find_close(std::string_view text) {
  char quote = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (quote != 0) {
      if (text[i] == quote) quote = 0;
    } else if (text[i] == '\'' || text[i] == '"') {
      quote = text[i];
    } else if (text[i] == '}') {
      return i;
    }
  }
  return text.npos;
}

}  // namespace

Bytes expression_of(BytesView name) {
  return is_dashed_name(name) ? quoted_path(name) : Bytes{name};
}

std::optional<KeyTemplate> KeyTemplate::parse(std::string_view text, TextFault& fault) {
  KeyTemplate made;
  std::size_t at = 0;
  const auto fail = [&](std::size_t place, Bytes why) {
    fault = {place, std::move(why)};
    return std::nullopt;
  };
  while (at < text.size()) {
    const std::size_t open = std::min(text.find("${", at), text.size());
    if (open != at) made.parts_.emplace_back(Bytes{text.substr(at, open - at)});
    if (open == text.size()) break;
    const std::size_t size = find_close(text.substr(open + 2));
    if (size == text.npos) return fail(open, "this '${' has no '}'");
    const BytesView inner = text.substr(open + 2, size);
    if (inner.empty()) return fail(open, "'${}' is empty; " + Bytes{hint});
    const Bytes read = expression_of(inner);
    ExpressionParser parser{read, made.fields_};
    made.parts_.emplace_back(parser.expression());
    parser.end();
    if (parser.fault()) return fail(open + 2 + parser.fault()->at, parser.fault()->text);
    at = open + 2 + size + 1;
  }
  made.is_client_ = text == "${client_id}";
  if (made.parts_.empty()) return fail(0, "it is empty; " + Bytes{hint});
  return made;
}

Result<KeyTemplate> KeyTemplate::parse(std::string_view text) {
  TextFault fault;
  auto made = parse(text, fault);
  if (made) return std::move(*made);
  return Error{Errc::invalid, "key template '" + Bytes{text} + "': " + fault.text};
}

KeyTemplate::Made KeyTemplate::make(const storage::MessageView& message,
                                    const TimeZone* zone) const {
  std::vector<JsonSpan> found(fields_.paths().size());
  Result<Bytes> repaired;
  if (!found.empty() && !scan_device_json(message.payload, fields_.paths(), found, repaired)) {
    return {{}, StreamNote::not_json, repaired.error().text};
  }
  Texts texts;
  Scope scope{message, found, texts};
  scope.zone = zone;
  return make(scope);
}

KeyTemplate::Made KeyTemplate::make(Scope& scope) const {
  Made made;
  for (const Part& part : parts_) {
    if (const auto* text = std::get_if<Bytes>(&part)) {
      made.key += *text;
      continue;
    }
    const Expression& expression = std::get<Expression>(part);
    const Value value = expression.evaluate(scope);
    if (scope.fault) return {{}, StreamNote::wrong_type, *scope.fault};
    if (value.is_null() || value.kind == Value::Kind::json) {
      return {{}, StreamNote::key_missing, Bytes{expression.text()}};
    }
    append_plain(made.key, value);
    made.is_number = parts_.size() == 1 && value.is_number();
  }
  if (made.key.empty() && is_client_ && scope.message.sender.empty()) {
    made.key = scope.message.topic.substr(0, key_size_max);
  }
  if (made.key.empty()) return {{}, StreamNote::key_missing, "the key is empty"};
  if (made.key.size() > key_size_max) return {{}, StreamNote::key_too_long, "over 512 bytes"};
  return made;
}

}  // namespace naru::broker
