// broker/rules/payload/protobuf_schema.cpp
#include "broker/rules/payload/protobuf_schema.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "broker/rules/payload/proto_files.hpp"
#include "broker/rules/payload/protobuf_json.hpp"
#include "broker/rules/payload/state_schema.hpp"
#include "broker/text/repair_utf8.hpp"

namespace naru::broker {

namespace {

using google::protobuf::Descriptor;
using Descriptors = std::vector<const Descriptor*>;

Descriptors list_types(const ProtoFiles& files) {
  Descriptors types;
  // Imports come before the files that use them, and matter less in an error message.
  for (auto file = files.rbegin(); file != files.rend(); ++file) {
    for (int i = 0; i < (*file)->message_type_count(); ++i)
      types.push_back((*file)->message_type(i));
  }
  for (std::size_t next = 0; next < types.size(); ++next) {
    const Descriptor& type = *types[next];
    for (int i = 0; i < type.nested_type_count(); ++i) types.push_back(type.nested_type(i));
  }
  return types;
}

// Returns the top-level types that no other type uses, of the files that no other file imports.
Descriptors find_outermost(const ProtoFiles& files, Descriptors types) {
  std::set<const google::protobuf::FileDescriptor*> imported;
  for (const auto* file : files) {
    for (int i = 0; i < file->dependency_count(); ++i) imported.insert(file->dependency(i));
  }
  std::set<const Descriptor*> used;
  for (const Descriptor* type : types) {
    for (int i = 0; i < type->field_count(); ++i) {
      if (const Descriptor* inner = type->field(i)->message_type(); inner != type)
        used.insert(inner);
    }
  }
  std::erase_if(types, [&](const Descriptor* type) {
    return used.contains(type) || imported.contains(type->file()) ||
           type->containing_type() != nullptr;
  });
  return types;
}

Bytes join_type_names(const Descriptors& types) {
  constexpr std::size_t shown_max = 8;
  Bytes names;
  for (std::size_t i = 0; i < std::min(types.size(), shown_max); ++i)
    names.append(i == 0 ? "" : ", ").append(types[i]->full_name());
  return types.size() > shown_max ? names + ", ..." : names;
}

// The name may lack its package.
Result<const Descriptor*> choose_type(const ProtoFiles& files, BytesView name) {
  const Descriptors types = list_types(files);
  if (types.empty()) return Error{Errc::invalid, "the schema defines no message"};
  if (name.starts_with('.')) name.remove_prefix(1);
  Descriptors found = name.empty() ? find_outermost(files, types) : Descriptors{};
  const Bytes suffix = Bytes{"."}.append(name);
  for (const Descriptor* type : types) {
    if (type->full_name() == name) return type;
    if (type->full_name().ends_with(suffix)) found.push_back(type);
  }
  if (found.size() == 1) return found.front();
  const Bytes fault = found.empty() && !name.empty()
                          ? "the schema has no message '" + Bytes{name} + "'"
                          : "the schema has several messages";
  return Error{Errc::invalid, fault + "; set proto_message to one of " +
                                  join_type_names(found.empty() ? types : found)};
}

// Files with these names always come from the library, so their fields are known.
ProtoType::Form form_of(const Descriptor& type) {
  const Bytes& file = type.file()->name();
  if (file == "google/protobuf/timestamp.proto") return ProtoType::Form::timestamp;
  if (file == "google/protobuf/wrappers.proto" || file == "google/protobuf/struct.proto")
    return ProtoType::Form::value;
  return ProtoType::Form::object;
}

class LoadedSchema final : public ProtobufSchema {
 public:
  Result<void> load(BytesView content, BytesView message, const ProtoImports& imports) {
    const Result<ProtoFiles> files = load_proto_files(content, imports, pool_);
    if (!files) return files.error();
    const Result<const Descriptor*> root = choose_type(*files, message);
    if (!root) return root.error();
    root_ = *root;
    for (Descriptors pending{root_}; !pending.empty();) {
      const Descriptor* const next = pending.back();
      pending.pop_back();
      if (auto added = add_type(*next, pending); !added) return added;
    }
    return {};
  }

  Result<Decoded> decode(BytesView payload, std::size_t json_bytes_max) const override {
    return decode_for(ProtoTarget::record, payload, json_bytes_max);
  }

  Result<Decoded> decode_for(ProtoTarget target, BytesView payload, std::size_t bytes_max) const {
    Result<Decoded> decoded = protobuf_to_json(types_.at(root_), payload, bytes_max, target);
    if (decoded) return decoded;
    return Error{Errc::invalid, "cannot decode the payload as Protobuf message " +
                                    root_->full_name() + ": " + decoded.error().text};
  }

  const Descriptor& root() const { return *root_; }

 private:
  // Adds the types of its fields to `pending`, unless they have been seen.
  Result<void> add_type(const Descriptor& descriptor, Descriptors& pending) {
    ProtoType& type = types_[&descriptor];
    type.form = form_of(descriptor);
    type.has_oneof = descriptor.real_oneof_decl_count() != 0;
    for (int i = 0; i < descriptor.field_count(); ++i) {
      const google::protobuf::FieldDescriptor& field = *descriptor.field(i);
      if (field.type() == google::protobuf::FieldDescriptor::TYPE_GROUP)
        return Error{Errc::invalid, field.full_name() + ": groups are not supported"};
      type.fields.push_back({&field, field.type(), field.number(), '"' + field.name() + "\":"});
      if (field.message_type() == nullptr) continue;
      const auto [inner, is_new] = types_.try_emplace(field.message_type());
      if (is_new) pending.push_back(inner->first);
      type.fields.back().message = &inner->second;
    }
    std::ranges::sort(type.fields, {}, &ProtoField::number);
    for (const ProtoField& field : type.fields) {
      if (!field.descriptor->has_presence() || field.descriptor->is_required())
        type.expected.push_back(&field);
    }
    return {};
  }

  google::protobuf::DescriptorPool pool_;
  const Descriptor* root_ = nullptr;
  std::map<const Descriptor*, ProtoType> types_;  // All that a message of root_ can contain.
};

class StateProtobufSchema final : public ProtobufSchema {
 public:
  explicit StateProtobufSchema(std::shared_ptr<const LoadedSchema> loaded)
      : loaded_(std::move(loaded)) {}

  Result<Decoded> decode(BytesView payload, std::size_t json_bytes_max) const override {
    return loaded_->decode_for(ProtoTarget::state, payload, json_bytes_max);
  }

  const LoadedSchema* loaded() const { return loaded_.get(); }

 private:
  std::shared_ptr<const LoadedSchema> loaded_;
};

const LoadedSchema* loaded_schema_of(const ProtobufSchema* schema) {
  const auto* const state = dynamic_cast<const StateProtobufSchema*>(schema);
  return state != nullptr ? state->loaded() : dynamic_cast<const LoadedSchema*>(schema);
}

// Returns the types whose fields merge in a state, the payload's own type first.
Descriptors types_outside_arrays(const ProtobufSchema* schema) {
  const LoadedSchema* const loaded = loaded_schema_of(schema);
  if (loaded == nullptr) return {};
  Descriptors types;
  std::set<const Descriptor*> seen{&loaded->root()};
  for (Descriptors pending{&loaded->root()}; !pending.empty();) {
    const Descriptor& type = *pending.back();
    pending.pop_back();
    if (BytesView{type.full_name()}.starts_with("google.protobuf.")) continue;
    types.push_back(&type);
    for (int i = 0; i < type.field_count(); ++i) {
      const auto& field = *type.field(i);
      const Descriptor* const inner = field.is_repeated() ? nullptr : field.message_type();
      if (inner != nullptr && seen.insert(inner).second) pending.push_back(inner);
    }
  }
  return types;
}

}  // namespace

std::shared_ptr<const ProtobufSchema> schema_for_state(
    const std::shared_ptr<const ProtobufSchema>& schema) {
  auto loaded = std::dynamic_pointer_cast<const LoadedSchema>(schema);
  if (!loaded) return schema;
  return std::make_shared<StateProtobufSchema>(std::move(loaded));
}

std::vector<Bytes> merging_oneof_members(const ProtobufSchema* schema) {
  const LoadedSchema* const loaded = loaded_schema_of(schema);
  std::vector<Bytes> names;
  for (int i = 0; loaded != nullptr && i < loaded->root().real_oneof_decl_count(); ++i) {
    const google::protobuf::OneofDescriptor& oneof = *loaded->root().oneof_decl(i);
    const std::size_t before = names.size();
    for (int member = 0; member < oneof.field_count(); ++member) {
      if (oneof.field(member)->message_type() != nullptr)
        names.emplace_back(oneof.field(member)->name());
    }
    if (names.size() == before + 1) names.pop_back();
  }
  return names;
}

std::vector<Bytes> clearable_oneof_members(const ProtobufSchema* schema) {
  const Descriptors types = types_outside_arrays(schema);
  std::vector<Bytes> names;
  for (const Descriptor* type : types) {
    for (int i = 0; i < type->real_oneof_decl_count(); ++i) {
      const google::protobuf::OneofDescriptor& oneof = *type->oneof_decl(i);
      bool is_clearable = type != types.front();
      for (int member = 0; member < oneof.field_count(); ++member)
        is_clearable = is_clearable || oneof.field(member)->message_type() == nullptr;
      if (!is_clearable || oneof.field_count() == 1) continue;
      for (int member = 0; member < oneof.field_count(); ++member)
        names.emplace_back(oneof.field(member)->name());
    }
  }
  return names;
}

std::vector<Bytes> merging_maps(const ProtobufSchema* schema) {
  std::vector<Bytes> names;
  for (const Descriptor* type : types_outside_arrays(schema)) {
    for (int i = 0; i < type->field_count(); ++i) {
      if (type->field(i)->is_map()) names.emplace_back(type->field(i)->name());
    }
  }
  return names;
}

Result<std::shared_ptr<const ProtobufSchema>> load_protobuf_schema(BytesView content,
                                                                   BytesView message,
                                                                   const ProtoImports& imports) {
  auto schema = std::make_shared<LoadedSchema>();
  if (const Result<void> loaded = schema->load(content, message, imports); !loaded)
    return Error{Errc::invalid, repair_utf8(loaded.error().text)};
  return std::shared_ptr<const ProtobufSchema>{std::move(schema)};
}

}  // namespace naru::broker
