// broker/rules/payload/proto_files.hpp
//
// Loads a .proto file or a descriptor set, with its imports, into a pool of libprotobuf. The
// library trusts its input, so the limits are checked here.
//
// No IO. Any thread.
#pragma once

#include <vector>

#include <google/protobuf/descriptor.h>

#include "broker/rules/payload/protobuf_schema.hpp"

namespace naru::broker {

// Of a schema with all its imports.
inline constexpr std::size_t proto_bytes_max = std::size_t{1} << 20;
inline constexpr std::size_t proto_files_max = 64;
inline constexpr std::size_t proto_names_max = 20'000;  // Types, fields and enum values.

using ProtoFiles = std::vector<const google::protobuf::FileDescriptor*>;

// Returns the files, which the pool owns. An error in source text has its line and column.
Result<ProtoFiles> load_proto_files(BytesView content, const ProtoImports& imports,
                                    google::protobuf::DescriptorPool& pool);

}  // namespace naru::broker
