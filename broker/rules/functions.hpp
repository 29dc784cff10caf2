// broker/rules/functions.hpp
//
// The functions that expressions of rules may call, as one table: the parser counts arguments by
// it, the evaluator checks their kinds, and the guide lists its rows.
//
// Sans-IO; pure but for Scope. Lives on any thread.
#pragma once

#include <span>

#include "broker/rules/scope.hpp"

namespace naru::broker {

struct FunctionRow {
  BytesView name;
  BytesView usage;  // "distance(LAT1, LON1, LAT2, LON2)"
  BytesView help;
  // A letter for each argument: t text, n number, a anything, also null. Of those in [] any number
  // may be left out; a last '*' repeats what stands before it.
  BytesView kinds;
  Value (*call)(Scope& scope, std::span<const Value> arguments);
  bool needs_device = false;  // Set if only an expression about a device's state can call it.
  bool reads_message = false;

  std::size_t least() const;
  std::size_t most() const;
  char kind_of(std::size_t argument) const;
};

// A property that only rules can ask for: what is stored has the time instead.
inline constexpr BytesView expiry_name = "message_expiry_interval";

std::span<const FunctionRow> functions();
// Why the call can never be good for anything; empty: it can. last: the text that its last argument
// is; nullptr: it is something else.
Bytes fault_of_last(BytesView function, const Bytes* last);
const FunctionRow* find_function(BytesView name);  // nullptr: there is none.

}  // namespace naru::broker
