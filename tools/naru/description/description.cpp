// tools/naru/description/description.cpp
#include "tools/naru/description/description.hpp"

#include "broker/text/json/exact_json.hpp"
#include "broker/text/saved_text.hpp"

namespace naru::tools {
namespace {

constexpr int description_depth_max = 64;

// Receives the events of a JSON parser. It finds what parse_exact_json() does not report: the place
// of a syntax error, and a repeated name, which would hide a definition.
class JsonFaultFinder {
 public:
  const std::string& fault() const { return fault_; }

  static bool null() { return true; }
  static bool boolean(bool) { return true; }
  static bool number_integer(std::int64_t) { return true; }
  static bool number_unsigned(std::uint64_t) { return true; }
  static bool number_float(double, const std::string&) { return true; }
  static bool string(const std::string&) { return true; }
  static bool binary(const Json::binary_t&) { return true; }
  static bool start_array(std::size_t) { return true; }
  static bool end_array() { return true; }
  bool start_object(std::size_t) {
    names_.emplace_back();
    return true;
  }
  bool end_object() {
    names_.pop_back();
    return true;
  }
  bool key(const std::string& name) {
    if (names_.back().insert(name).second) return true;
    fault_ = "'" + name + "' occurs twice in one object; rename or remove one";
    return false;
  }
  bool parse_error(std::size_t, const std::string&, const std::exception& error) {
    const std::string text = error.what();  // "[json.exception.ID] parse error at line 3, ..."
    fault_ = "invalid JSON: " + text.substr(text.find(' ') + 1);
    return false;
  }

 private:
  std::vector<std::set<std::string>> names_;  // Of each open object.
  std::string fault_;
};

Result<Json> parse_description_json(BytesView saved) {
  const Result<Bytes> text = broker::decode_saved_text(saved);
  if (!text) return text.error();
  if (text->find_first_not_of(" \t\n") == Bytes::npos) return Json::object();
  JsonFaultFinder finder;
  if (!Json::sax_parse(*text, &finder)) return Error{Errc::invalid, finder.fault()};
  std::optional<Json> document = broker::parse_exact_json(*text, description_depth_max);
  if (!document) return Error{Errc::invalid, "the JSON is nested too deeply"};
  if (document->is_object()) return std::move(*document);
  return Error{Errc::invalid, R"(expected an object such as {"streams": {"NAME": {}}})"};
}

Result<void> add_described_kind(Description& description, const std::string& file,
                                const std::string& collection, const Json& by_name) {
  const auto* const kind =
      std::ranges::find(described_kinds, collection, &DefinitionKind::collection);
  if (kind == described_kinds.end()) {
    std::string text = "'" + collection + "' is not a kind of definition; the kinds are";
    for (const DefinitionKind& each : described_kinds) text.append(" ").append(each.collection);
    return Error{Errc::invalid, text};
  }
  if (!by_name.is_object())
    return Error{Errc::invalid, collection + R"( must be an object such as {"NAME": {...}})"};
  description.kinds.insert(kind);
  for (const auto& [name, options] : by_name.items()) {
    const DefinitionId id{kind, name};
    if (name.empty()) return Error{Errc::invalid, collection + " has an empty name"};
    if (!options.is_object())
      return Error{Errc::invalid, id.label() + " must be an object of options"};
    const auto [at, is_new] =
        description.definitions.emplace(id, DescribedDefinition{.options = options, .file = file});
    if (!is_new) return Error{Errc::invalid, id.label() + " is also in " + at->second.file};
  }
  return {};
}

std::string member_start(const std::string& name) {
  return broker::dump_exact_json(Json(name)) + ": ";
}

// Writes a line for each member, so that git shows which one has changed. A list of plain values,
// such as a position, stays on one line.
void append_indented(std::string& text, const Json& value, std::size_t indent) {
  const auto is_nested = [](const Json& each) { return each.is_structured(); };
  if (!value.is_structured() || value.empty()) {
    text += broker::dump_exact_json(value);
    return;
  }
  const bool has_lines = value.is_object() || std::any_of(value.begin(), value.end(), is_nested);
  text += value.is_object() ? '{' : '[';
  for (auto each = value.begin(); each != value.end(); ++each) {
    if (each != value.begin()) text += has_lines ? "," : ", ";
    if (has_lines) text.append("\n").append(indent + 2, ' ');
    if (value.is_object()) text += member_start(each.key());
    append_indented(text, *each, indent + 2);
  }
  if (has_lines) text.append("\n").append(indent, ' ');
  text += value.is_object() ? '}' : ']';
}

}  // namespace

DefinitionId DefinitionId::of(BytesView record_kind, std::string name) {
  return {std::ranges::find(described_kinds, record_kind, &DefinitionKind::kind), std::move(name)};
}

Result<void> add_description_file(Description& description, const std::string& file,
                                  BytesView saved) {
  const auto in_file = [&file](const Error& error) {
    return Error{Errc::invalid, file + ": " + error.text};
  };
  const Result<Json> document = parse_description_json(saved);
  if (!document) return in_file(document.error());
  for (const auto& [collection, by_name] : document->items()) {
    const Result<void> added = add_described_kind(description, file, collection, by_name);
    if (!added) return in_file(added.error());
  }
  return {};
}

std::string format_description(const Description& description,
                               const std::set<const DefinitionKind*>& kinds) {
  Json document = Json::object();
  for (const DefinitionKind* const kind : kinds) document[kind->collection] = Json::object();
  for (const auto& [id, definition] : description.definitions) {
    if (!kinds.contains(id.kind)) continue;
    // operator[] would search all earlier names.
    document[id.kind->collection].get_ref<Json::object_t&>().emplace_back(id.name,
                                                                          definition.options);
  }
  std::string text;
  append_indented(text, document, 0);
  return text + "\n";
}

}  // namespace naru::tools
