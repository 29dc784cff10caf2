// broker/rules/payload/state_schema.hpp
//
// Decodes Protobuf for a device's state, where a field that is left out keeps its old value.
//
// No IO. Any thread.
#pragma once

#include <vector>

#include "broker/rules/payload/protobuf_schema.hpp"

namespace naru::broker {

// Returns a schema that also writes null for each field whose old value a message invalidates, such
// as the other members of a oneof. Returns null for null.
std::shared_ptr<const ProtobufSchema> schema_for_state(
    const std::shared_ptr<const ProtobufSchema>& schema);

// Returns the names of the messages that share a top-level oneof. They do not clear each other.
std::vector<Bytes> merging_oneof_members(const ProtobufSchema* schema);
// Returns the names of the map fields, at any depth outside arrays. Their entries add up.
std::vector<Bytes> merging_maps(const ProtobufSchema* schema);

}  // namespace naru::broker
