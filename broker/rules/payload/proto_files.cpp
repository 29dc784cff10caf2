// broker/rules/payload/proto_files.cpp
#include "broker/rules/payload/proto_files.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include "broker/text/ascii_case.hpp"
#include "broker/text/saved_text.hpp"

namespace naru::broker {

namespace {

namespace pb = google::protobuf;

constexpr int proto_nesting_max = 30, proto_tokens_max = 200'000;
constexpr std::size_t proto_name_bytes_max = 512;  // With the package and the enclosing types.
constexpr BytesView main_file_name = "(schema)";

Error schema_exceeds(std::size_t limit, const char* unit) {
  return {Errc::invalid, "the schema has more than " + std::to_string(limit) + " " + unit};
}

// Keeps the first error in one file.
struct FirstError : pb::io::ErrorCollector, pb::DescriptorPool::ErrorCollector {
  void AddError(int line, int column, const std::string& message) override {
    if (!text.empty()) return;
    if (line >= 0)
      text = "line " + std::to_string(line + 1) + ", column " + std::to_string(column + 1) + ": ";
    text += message.substr(0, proto_name_bytes_max);
  }
  void AddError(const std::string&, const std::string& element, const pb::Message* descriptor,
                ErrorLocation part, const std::string& message) override {
    int line = -1, column = 0;
    const bool is_located = locations.Find(descriptor, part, &line, &column);
    AddError(line, column, is_located ? message : element + ": " + message);
  }

  pb::compiler::SourceLocationTable locations;
  Bytes text;
};

// Ends at the first error. While the parser recovers from errors, it can recurse more deeply than
// the braces nest.
class SourceInput : public pb::io::CopyingInputStream {
 public:
  SourceInput(BytesView text, FirstError& error)
      : text_(text), error_(error), blocks_(this, 256), tokens_(&blocks_, &error) {}

  pb::io::Tokenizer& tokens() { return tokens_; }

  int Read(void* buffer, int size) final {
    if (!error_.text.empty()) return 0;
    const std::size_t read = text_.copy(static_cast<char*>(buffer), static_cast<std::size_t>(size));
    text_.remove_prefix(read);
    return static_cast<int>(read);
  }

 private:
  BytesView text_;
  const FirstError& error_;
  pb::io::CopyingInputStreamAdaptor blocks_;
  pb::io::Tokenizer tokens_;
};

// Finds a name that two optional fields of one message have. The parser makes up a distinct oneof
// for each such field before it compares their names, and that takes cubic time.
class OptionalFields {
 public:
  // Returns false at the '=' after a repeated name.
  bool add_token(const Bytes& token) {
    if (token == "=" && std::exchange(is_in_field_, false))
      return blocks_.back().insert(is_group_ ? ascii_lower(previous_) : previous_).second;
    is_group_ = previous_ == "group";
    if (token == "{") blocks_.emplace_back();
    if (token == "}" && blocks_.size() > 1) blocks_.pop_back();
    if (previous_ == ";" || previous_ == "{" || previous_ == "}")
      is_in_field_ = token == "optional";
    previous_ = token;
    return true;
  }
  const Bytes& repeated_name() const { return previous_; }

 private:
  std::vector<std::set<Bytes>> blocks_{1};  // The names in the file, and in each open brace.
  Bytes previous_;
  bool is_group_ = false;     // Set if previous_ names a group, whose field is in lower case.
  bool is_in_field_ = false;  // Set from the label `optional` to the field's '='.
};

void check_tokens(BytesView text, FirstError& error) {
  SourceInput input{text, error};
  OptionalFields optional_fields;
  for (int count = 0, depth = 0; input.tokens().Next(); ++count) {
    const pb::io::Tokenizer::Token& token = input.tokens().current();
    const auto fail = [&](const Bytes& why) { error.AddError(token.line, token.column, why); };
    if (count == 0 && token.text == "edition")
      fail("editions are not supported; use syntax \"proto2\" or \"proto3\"");
    if (count == proto_tokens_max) fail(schema_exceeds(proto_tokens_max, "tokens").text);
    if (!optional_fields.add_token(token.text))
      fail("the field " + optional_fields.repeated_name() + " is defined twice");
    if (token.text == "}") --depth;
    if (token.text == "{") ++depth;
    if (depth > proto_nesting_max)
      fail(schema_exceeds(proto_nesting_max, "levels of nesting").text);
  }
}

// Counts the names of a schema, and removes the declarations that decoding does not need. The
// library would parse option values without a depth limit, and compare all pairs of ranges.
class SchemaTrimmer {
 public:
  Result<void> trim(pb::FileDescriptorProto& file) {
    file.clear_options();
    file.clear_service();
    file.clear_extension();
    file.clear_weak_dependency();
    file.clear_source_code_info();
    count(0, file.name());
    const std::size_t scope = count(0, file.package());
    for (auto& each : *file.mutable_message_type()) trim(scope, each);
    for (auto& each : *file.mutable_enum_type()) trim(scope, each);
    if (names_ > proto_names_max) return schema_exceeds(proto_names_max, "names");
    if (longest_ > proto_name_bytes_max)
      return schema_exceeds(proto_name_bytes_max, "bytes in one full name");
    return {};
  }

 private:
  // Returns the length of the full name and a dot.
  std::size_t count(std::size_t scope, const Bytes& name) {
    ++names_;
    longest_ = std::max(longest_, scope + name.size());
    return scope + name.size() + 1;
  }

  template <class Members>
  void trim_members(std::size_t scope, Members& members) {
    for (auto& each : members) {
      count(scope, each.name());
      each.clear_options();
    }
  }

  void trim(std::size_t scope, pb::EnumDescriptorProto& type) {
    std::set<int> numbers;
    type.clear_options();
    for (const auto& each : type.value()) {
      if (!numbers.insert(each.number()).second) type.mutable_options()->set_allow_alias(true);
    }
    type.clear_reserved_range();
    type.clear_reserved_name();
    trim_members(count(scope, type.name()), *type.mutable_value());
  }

  void trim(std::size_t scope, pb::DescriptorProto& type) {
    const bool is_map_entry = type.options().map_entry();
    type.clear_options();
    if (is_map_entry) type.mutable_options()->set_map_entry(true);
    type.clear_extension();
    type.clear_extension_range();
    type.clear_reserved_range();
    type.clear_reserved_name();
    scope = count(scope, type.name());
    trim_members(scope, *type.mutable_field());
    trim_members(scope, *type.mutable_oneof_decl());
    for (auto& each : *type.mutable_nested_type()) trim(scope, each);
    for (auto& each : *type.mutable_enum_type()) trim(scope, each);
  }

  std::size_t names_ = 0;
  std::size_t longest_ = 0;
};

// A set starts with the tag of its field 1, which is a line feed. Unlike text that starts with an
// empty line, it has control characters; UTF-16 has a zero next.
bool is_descriptor_set(BytesView content) {
  const auto is_control = [](unsigned char c) { return c < '\t' || (c > '\r' && c < ' '); };
  return content.size() > 1 && content[0] == '\n' && content[1] != '\0' &&
         std::ranges::any_of(content, is_control);
}

class ProtoLoader {
 public:
  ProtoLoader(const ProtoImports& imports, pb::DescriptorPool& pool)
      : imports_(imports), pool_(pool) {}

  Result<ProtoFiles> load(BytesView content) {
    const Result<void> added =
        is_descriptor_set(content) ? add_set(content) : add_source(Bytes{main_file_name}, content);
    if (!added) return added.error();
    return files_;
  }

 private:
  Result<void> add_set(BytesView content) {
    if (content.size() > proto_bytes_max) return schema_exceeds(proto_bytes_max, "bytes");
    if (!set_.ParseFromArray(content.data(), static_cast<int>(content.size())))
      return Error{Errc::invalid, "the descriptor set is damaged or truncated"};
    for (const pb::FileDescriptorProto& file : set_.file()) {
      if (auto added = require(file.name()); !added) return added;
    }
    return {};
  }

  Result<void> add_source(const Bytes& name, BytesView saved) {
    bytes_ += saved.size();
    if (bytes_ > proto_bytes_max) return schema_exceeds(proto_bytes_max, "bytes");
    const Result<Bytes> text = decode_saved_text(saved);
    if (!text) return text.error();
    FirstError error;
    check_tokens(*text, error);
    SourceInput input{*text, error};
    pb::compiler::Parser parser;
    parser.RecordErrorsTo(&error);
    parser.RecordSourceLocationsTo(&error.locations);
    pb::FileDescriptorProto file;
    file.set_name(name);
    if (!parser.Parse(&input.tokens(), &file) || !error.text.empty())
      return Error{Errc::invalid, error.text};
    return build(file, error);
  }

  // Loads the file unless the pool has it.
  Result<void> require(const Bytes& name) {
    if (pool_.FindFileByName(name) != nullptr) return {};
    const Result<void> added = add_named(name);
    if (added) return {};
    return Error{Errc::invalid, name.substr(0, proto_name_bytes_max) + ": " + added.error().text};
  }

  Result<void> add_named(const Bytes& name) {
    if (!started_.insert(name).second) return Error{Errc::invalid, "the file imports itself"};
    if (started_.size() > proto_files_max) return schema_exceeds(proto_files_max, "imports");
    FirstError error;
    if (const auto* built_in = pb::DescriptorPool::generated_pool()->FindFileByName(name)) {
      pb::FileDescriptorProto file;
      built_in->CopyTo(&file);
      return build(file, error);
    }
    for (pb::FileDescriptorProto& file : *set_.mutable_file()) {
      if (file.name() == name) return build(file, error);
    }
    if (!imports_ || set_.file_size() != 0)
      return Error{Errc::invalid,
                   "the import is missing; make a descriptor set with protoc --include_imports"};
    if (name.starts_with('/') || name.find("..") != Bytes::npos || name.find('\0') != Bytes::npos)
      return Error{Errc::invalid, "an import must be a relative path without '..'"};
    const Result<Bytes> content = imports_(name);
    if (!content) return content.error();
    return add_source(name, *content);
  }

  Result<void> build(pb::FileDescriptorProto& file, FirstError& error) {
    if (auto trimmed = trimmer_.trim(file); !trimmed) return trimmed;
    for (const Bytes& name : file.dependency()) {
      if (auto added = require(name); !added) return added;
    }
    const pb::FileDescriptor* const built = pool_.BuildFileCollectingErrors(file, &error);
    if (built == nullptr) return Error{Errc::invalid, error.text};
    files_.push_back(built);
    return {};
  }

  const ProtoImports& imports_;
  pb::DescriptorPool& pool_;
  pb::FileDescriptorSet set_;  // Empty if the schema is source text.
  SchemaTrimmer trimmer_;
  std::set<Bytes> started_;  // Files that are loaded, or wait for their imports.
  ProtoFiles files_;
  std::size_t bytes_ = 0;  // Of source text.
};

}  // namespace

Result<ProtoFiles> load_proto_files(BytesView content, const ProtoImports& imports,
                                    pb::DescriptorPool& pool) {
  // The library would write its warnings to stderr, between the lines of the broker's log.
  [[maybe_unused]] static const auto previous_handler = pb::SetLogHandler(nullptr);
  try {
    return ProtoLoader{imports, pool}.load(content);
  } catch (const pb::FatalException& failed_check) {
    return Error{Errc::invalid, "invalid schema: " + failed_check.message()};
  }
}

}  // namespace naru::broker
