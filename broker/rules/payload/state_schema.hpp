// broker/rules/payload/state_schema.hpp
//
// Decodes Protobuf for a device's state, where a field that is left out keeps its old value.
//
// No IO. Any thread.
#pragma once

#include <vector>

#include "broker/rules/payload/protobuf_schema.hpp"

namespace naru::broker {

// Returns a schema that also writes null for each field whose old value a message invalidates. The
// other members of a oneof are not among them. Returns null for null.
std::shared_ptr<const ProtobufSchema> schema_for_state(
    const std::shared_ptr<const ProtobufSchema>& schema);

// Returns the names of the messages that share a top-level oneof. They never clear each other.
std::vector<Bytes> merging_oneof_members(const ProtobufSchema* schema);
// Returns the names of the members of each other oneof, which stands for one value, at any depth
// outside arrays.
std::vector<Bytes> clearable_oneof_members(const ProtobufSchema* schema);
// Returns the names of the map fields, at any depth outside arrays. Their entries add up.
std::vector<Bytes> merging_maps(const ProtobufSchema* schema);

}  // namespace naru::broker
