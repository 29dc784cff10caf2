// broker/rules/payload/protobuf_schema.hpp
//
// ProtobufSchema converts the messages of one Protobuf type to JSON.
//
// No IO. It never changes, so any thread may use it. Bounded by the caller's limit.
#pragma once

#include <functional>
#include <memory>

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

class ProtobufSchema {
 public:
  struct Decoded {
    Bytes json;  // An object.
    std::size_t unknown_fields = 0;
  };

  virtual ~ProtobufSchema() = default;
  virtual Result<Decoded> decode(BytesView payload, std::size_t json_bytes_max) const = 0;
};

// Returns the content of a file that a schema imports.
using ProtoImports = std::function<Result<Bytes>(BytesView name)>;

// `content` is a .proto file or a descriptor set. An empty `message` names the only type that no
// other type uses. `imports` may be empty.
Result<std::shared_ptr<const ProtobufSchema>> load_protobuf_schema(BytesView content,
                                                                   BytesView message,
                                                                   const ProtoImports& imports);

}  // namespace naru::broker
