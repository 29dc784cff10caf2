// broker/net/http/json_fields.hpp
//
// JsonFields reads the fields of a request's JSON object, and keeps the first error. Read all
// fields, then check error(). A field that is null counts as absent.
//
// No IO. Any thread. Bounded like parse_json().
#pragma once

#include <memory>

#include "broker/net/http/json_text.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

class JsonFields {
 public:
  // `known` lists the fields, separated by spaces; any other is an error. `example` is shown if the
  // text is not an object.
  JsonFields(BytesView text, BytesView known, BytesView example);

  // Each returns nothing if the field is absent, or wrong.
  const Json* find(const char* name) const;
  std::optional<Bytes> text(const char* name);
  std::optional<std::uint64_t> number(const char* name, std::uint64_t min, std::uint64_t max);
  std::optional<bool> flag(const char* name);

  void require(bool condition, BytesView message);
  const std::optional<Error>& error() const { return error_; }

 private:
  std::shared_ptr<const Json> object_;  // Null if the text is not an object.
  std::optional<Error> error_;
};

}  // namespace naru::broker
