// broker/rules/expression.hpp
//
// Expression computes a value from a message: `speed > 80 and topic[0] = 'vehicles'`. What it may
// name is in deploy/guide/expressions.md, what null means in value.hpp, its functions in
// functions.hpp.
//
// Sans-IO. Made once from text (expression_parser.hpp) and never changed; any thread may evaluate
// it. It allocates only where it makes new text.
// Bounded by: expression_depth_max, and the line it stands in.
#pragma once

#include <optional>
#include <vector>

#include "broker/rules/scope.hpp"
#include "broker/rules/text_fault.hpp"

namespace naru::broker {

struct FunctionRow;

inline constexpr std::size_t expression_depth_max = 32;   // Brackets in brackets.
inline constexpr std::size_t expression_nodes_max = 500;  // Evaluating recurses.

// The fields of the payload that the expressions of a rule or sink ask for, each once, and what
// only a rule knows: the columns of its table, and more of the publisher.
class FieldList {
 public:
  std::size_t place_of(JsonPath path);  // Adds it where it is new.
  const std::vector<JsonPath>& paths() const { return paths_; }
  void ask_column(Bytes name) { columns_.push_back(std::move(name)); }
  void ask_username() { of_publisher_ = "username"; }
  void ask_property(BytesView name);
  void ask_computed_name() { of_publisher_ = "a name in ${}"; }
  std::optional<TextFault> fault_in_sink() const;  // Nothing: it can tell all of it.
  const std::vector<Bytes>& columns() const { return columns_; }

  // Without this call, the parser rejects in_zone() and tag().
  void allow_device_functions() { allows_device_functions_ = true; }
  bool allows_device_functions() const { return allows_device_functions_; }
  // Each takes the first argument of a call, or null if that is computed.
  void ask_zone(const Bytes* reference);
  void ask_tag(const Bytes* key);
  // Set if an expression reads a message's topic, publisher, properties or bytes.
  bool reads_message() const { return reads_message_; }
  void ask_message() { reads_message_ = true; }
  bool reads_position() const { return reads_position_; }
  bool reads_tags() const { return reads_tags_; }
  const std::vector<Bytes>& zones() const { return zones_; }  // Each once; none that is computed.
  const std::vector<Bytes>& tags() const { return tags_; }    // Likewise.

 private:
  std::vector<JsonPath> paths_;
  std::vector<Bytes> columns_;
  Bytes of_publisher_;  // What was asked last; empty: nothing.
  std::vector<Bytes> zones_, tags_;
  bool allows_device_functions_ = false;
  bool reads_position_ = false, reads_tags_ = false, reads_message_ = false;
};

class Expression {
 public:
  enum class Op : std::uint8_t {
    constant,
    field,
    topic,
    topic_level,
    client_id,
    username,
    qos,
    retain,
    minus,
    no,
    both,
    either,
    plus,
    less,
    times,
    over,
    rest,
    equal,
    unequal,
    below,
    at_most,
    above,
    at_least,
    like,
    in,
    choose,
    first,
    call,
    element,  // Of an array, at a computed or negative index.
    member,   // Of a computed object.

  };
  struct Node {
    Op op = Op::constant;
    // Set if in_zone() is called here or below. Then =, !=, in and if() keep a null, or else
    // `in_zone('a') = false` would flap at the outer edge of the margin.
    bool reads_zone = false;
    std::size_t begin = 0, end = 0;  // In the text.
    Value value;                     // Of a constant that is no text.
    Bytes text;                      // Of one that is, and of a number that needs_digits().
    std::size_t place = 0;           // Of a field in the FieldList; a level of the topic.
    const FunctionRow* function = nullptr;
    std::vector<Node> operands;
  };

  Expression() = default;  // null
  Expression(BytesView text, Node root) : text_(text), root_(std::move(root)) {}

  // Those parts that have to be true for the whole to be, and ask nothing of the payload.
  std::vector<Expression> parts_without_payload() const;
  // Where it finds what does not fit, scope.fault says so and the value means nothing.
  Value evaluate(Scope& scope) const;
  // Returns true if the value is true. Any value but a boolean or null is a fault of this option.
  bool holds(Scope& scope, BytesView option) const;
  const Node& root() const { return root_; }
  BytesView text() const { return BytesView{text_}.substr(root_.begin, root_.end - root_.begin); }

 private:
  Bytes text_;
  Node root_;
};

}  // namespace naru::broker
