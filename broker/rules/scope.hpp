// broker/rules/scope.hpp
//
// Scope is what an expression of a rule sees: one message, the fields of its payload that the rule
// asks for, the rule's table, and the first thing that does not fit.
//
// Sans-IO. Lives as long as one evaluation, on one thread. Everything it points at outlives it.
#pragma once

#include <optional>
#include <span>

#include "broker/rules/lookup_table.hpp"
#include "broker/rules/value.hpp"
#include "broker/text/time_text.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

struct Scope;

// Answers in_zone() and tag() in an expression about a device's state.
class DeviceLookups {
 public:
  virtual Value in_zone(Scope& scope, BytesView reference, std::optional<double> margin_m) = 0;
  virtual Value tag(BytesView key) = 0;

 protected:
  ~DeviceLookups() = default;
};

struct Scope {
  const storage::MessageView& message;
  std::span<const JsonSpan> fields;  // By their place in the rule's FieldList.
  Texts& texts;
  const LookupTable* table = nullptr;
  const LookupTable::Row* row = nullptr;  // The message's row of it, if there is one.
  std::optional<Bytes> fault{};           // Once there is one, results mean nothing.
  // Set for guards. A value of an unexpected type then makes a comparison null, and neither if()
  // nor coalesce() turns that null into a value.
  bool is_strict = false;
  const TimeZone* zone = nullptr;
  bool has_missed_row = false;  // Set when lookup() is called without a row.
  Bytes odd_field{};  // The first fault that has cost only one field; see Selection::Mode.
  DeviceLookups* device = nullptr;  // Null in rules and sinks.

  LocalTime local_time() const {
    return {zone, static_cast<std::int64_t>(message.stamp.received_at)};
  }

  void fail(Bytes text) {
    if (!fault) fault = std::move(text);
  }
};

}  // namespace naru::broker
