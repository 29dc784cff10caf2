// broker/rules/payload/protobuf_json.hpp
//
// Writes a Protobuf message as JSON, from its bytes and a table of its types.
//
// It builds no DynamicMessage, which allocates all fields of a type for every two bytes of an empty
// element, and does not say why a payload is invalid.
//
// No IO. Any thread. Memory is linear in the payload, which the caller's limit bounds.
#pragma once

#include <cstdint>
#include <vector>

#include <google/protobuf/descriptor.h>

#include "broker/rules/payload/protobuf_schema.hpp"

namespace naru::broker {

inline constexpr std::size_t protobuf_depth_max = 30;  // Of messages in messages.

struct ProtoType;

struct ProtoField {
  const google::protobuf::FieldDescriptor* descriptor = nullptr;
  google::protobuf::FieldDescriptor::Type type = google::protobuf::FieldDescriptor::TYPE_BYTES;
  int number = 0;
  Bytes member;                        // "name":
  const ProtoType* message = nullptr;  // Set for messages and maps.
};

struct ProtoType {
  // `value` stands for its only field that is set, as a wrapper such as Int32Value does.
  enum class Form : std::uint8_t { object, value, timestamp };

  Form form = Form::object;
  bool has_oneof = false;
  std::vector<ProtoField> fields;  // Sorted by number.
  // The fields that matter when they are absent: they are zero, or required. Sorted by number.
  std::vector<const ProtoField*> expected;
};

// See schema_for_state().
enum class ProtoTarget : std::uint8_t { record, state };

// An error is a clause about the payload, such as "it is empty".
Result<ProtobufSchema::Decoded> protobuf_to_json(const ProtoType& type, BytesView payload,
                                                 std::size_t bytes_max, ProtoTarget target);

}  // namespace naru::broker
