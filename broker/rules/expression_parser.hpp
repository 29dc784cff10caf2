// broker/rules/expression_parser.hpp
//
// ExpressionParser reads expressions out of a line of a rule:
//
//   either  = both {or both}                  both    = no {and no}
//   no      = [not] no | order                order   = sum [= != < <= > >= sum]
//   sum     = product {+ - product}             | sum [not] like 'PATTERN' | sum [not] in (LIST)
//   product = sign {* / % sign}                 | sum is [not] null
//   sign    = [-] sign | value                value   = 12.5 | 'text' | (either) | name(LIST) |
//   path path    = name {.name | [sum]}, where a name with other signs, or a reserved one, is in
//   "quotes"
//
// Sans-IO. Used once for a text; fails sticky: after the first fault nothing it returns counts.
#pragma once

#include <optional>

#include "broker/rules/expression.hpp"

namespace naru::broker {

class ExpressionParser {
 public:
  // `text` must outlive the parser, `fields` gets what the expressions ask for.
  ExpressionParser(BytesView text, FieldList& fields);

  Expression expression();
  bool take(BytesView symbol);  // Or a word, in any case; but no text and no quoted name.
  Bytes name();
  void end();                                      // There must be nothing more.
  std::size_t place() const { return token_.at; }  // Of what comes next.
  bool at_end() const { return token_.kind == Token::Kind::end; }
  void fail(Bytes text) { fail_at(token_.at, std::move(text)); }
  const std::optional<TextFault>& fault() const { return fault_; }

 private:
  using Node = Expression::Node;
  using Op = Expression::Op;
  struct Token {
    enum class Kind : std::uint8_t { end, number, text, name, quoted_name, symbol };
    Kind kind = Kind::end;
    std::size_t at = 0;
    BytesView raw;
  };

  struct Operator {
    BytesView symbol;
    Op op;
  };
  static const Operator orders[8], sums[2], products[3];

  void fail_at(std::size_t at, Bytes text);
  void fail_here(BytesView expected);
  void next();
  void take_quoted(char quote);
  Bytes unquoted() const;

  Node node(Op op, std::size_t begin, std::vector<Node> operands);
  Node either();
  Node both();
  Node no();
  Node order();
  Node chain(std::span<const Operator> operators, Node (ExpressionParser::*part)());
  Node sum();
  Node product();
  Node sign();
  Node value();
  Value number();
  Node word();
  Node call(std::size_t begin);
  Node field(std::size_t begin);
  Node topic(std::size_t begin);
  std::vector<Node> list();
  std::size_t place_in_brackets();
  bool take_fixed_index();
  Node steps(Node base);

  BytesView text_;
  FieldList& fields_;
  std::size_t at_ = 0;
  std::size_t last_end_ = 0;  // Of the token that was taken last.
  Token token_;
  std::size_t depth_ = 0, nodes_ = 0;
  std::optional<TextFault> fault_;
};

// Parses a text that is one expression.
std::optional<TextFault> parse_whole(BytesView text, FieldList& fields,
                                     std::optional<Expression>& out);

}  // namespace naru::broker
