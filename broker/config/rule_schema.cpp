// broker/config/rule_schema.cpp
#include "broker/config/rule_schema.hpp"

#include <algorithm>
#include <filesystem>

#include <nlohmann/json.hpp>

#include "broker/auth/text_file.hpp"
#include "broker/rules/payload/protobuf_schema.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/json/exact_json.hpp"
#include "broker/text/pasted_bytes.hpp"

namespace naru::broker {

namespace {

constexpr std::size_t proto_file_bytes_max = std::size_t{4} << 20;
constexpr std::size_t defined_schema_bytes_max = std::size_t{128} << 10;

// Returns an empty string if no root has the file. One of the directories above proto_file is its
// root, as `fleet/v1/report.proto` imports "fleet/v1/types.proto".
std::string find_import(const RuleConfig& rule, const std::filesystem::path& import) {
  std::vector<std::filesystem::path> roots{rule.proto_path.begin(), rule.proto_path.end()};
  std::error_code ignored;
  auto above = std::filesystem::absolute(rule.proto_file, ignored).lexically_normal();
  while (above.has_relative_path()) roots.push_back(above = above.parent_path());
  for (const std::filesystem::path& root : roots) {
    if (std::filesystem::exists(root / import, ignored)) return root / import;
  }
  return {};
}

}  // namespace

Result<RuleSchema> read_rule_schema(const RuleConfig& rule) {
  namespace fs = std::filesystem;
  const auto source = read_text(rule.proto_file, proto_file_bytes_max);
  if (!source) return source.error();
  Bytes digests = sha256(*source);
  const ProtoImports read_import = [&](BytesView name) -> Result<Bytes> {
    const fs::path relative{name};
    if (relative.is_absolute() || std::ranges::count(relative, fs::path{".."}) != 0)
      return Error{Errc::invalid, "an import must be a relative path without '..'"};
    const std::string path = find_import(rule, relative);
    if (path.empty()) {
      return Error{Errc::not_found,
                   "it is not in the directory of proto_file or above it; set proto_path to the "
                   "directory that protoc gets as -I"};
    }
    auto text = read_text(path, proto_file_bytes_max);
    if (!text) return Error{Errc::io, path + ": " + text.error().text};
    digests += sha256(*text);
    return text;
  };
  auto compiled = load_protobuf_schema(*source, rule.proto_message, read_import);
  if (!compiled) return compiled.error();
  return RuleSchema{std::move(*compiled), sha256(digests)};
}

Result<Bytes> take_schema_source(nlohmann::ordered_json& definition) {
  const auto text = definition.value("proto", nlohmann::ordered_json{});
  const auto set = definition.value("proto_descriptor_set", nlohmann::ordered_json{});
  definition.erase("proto");
  definition.erase("proto_descriptor_set");
  if (set.is_null()) {
    if (text.is_null()) return Bytes{};
    if (text.is_string() && text != "") return text.get<Bytes>();
    return Error{Errc::invalid, "proto must be the text of a .proto file"};
  }
  if (!text.is_null()) return Error{Errc::invalid, "give either proto or proto_descriptor_set"};
  Bytes source = decode_pasted_base64(set.is_string() ? set.get<Bytes>() : "").value_or("");
  if (!source.empty()) return source;
  return Error{Errc::invalid, "proto_descriptor_set must be a descriptor set in base64"};
}

Result<RuleSchema> compile_rule_schema(BytesView source, BytesView message) {
  const ProtoImports refuse_import = [](BytesView) -> Result<Bytes> {
    return Error{Errc::invalid,
                 "a rule of the API reads no files; give a descriptor set made with protoc "
                 "--include_imports"};
  };
  auto compiled = load_protobuf_schema(source, message, refuse_import);
  if (!compiled) return Error{Errc::invalid, "Protobuf schema: " + compiled.error().text};
  return RuleSchema{std::move(*compiled), sha256(source)};
}

Result<void> check_rule_size(nlohmann::ordered_json definition, std::size_t options_bytes_max) {
  if (definition.is_object()) {
    const Result<Bytes> source = take_schema_source(definition);
    if (source && source->size() > defined_schema_bytes_max)
      return Error{Errc::no_space,
                   "a schema can have at most 128 KiB; for a larger one, set proto_file in the "
                   "configuration file"};
  }
  if (dump_exact_json(definition).size() <= options_bytes_max) return {};
  return Error{Errc::no_space, "a rule can have at most " +
                                   std::to_string(options_bytes_max >> 10) +
                                   " KiB besides its schema"};
}

}  // namespace naru::broker
