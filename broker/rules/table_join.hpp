// broker/rules/table_join.hpp
//
// TableJoin finds a message's row in a rule's lookup table. Of the table's keys it takes the first
// for which the message has a value. Columns that the rule looks up are tried last, because they
// are more likely results than keys.
//
// No IO. Never changed once it is made, so any thread may use it. Owned by Rule.
#pragma once

#include <vector>

#include "broker/rules/expression.hpp"
#include "broker/rules/scope.hpp"

namespace naru::broker {

class TableJoin {
 public:
  TableJoin() = default;
  // Adds the payload fields that it needs to `fields`, which has the looked-up columns already.
  TableJoin(std::vector<Bytes> key_names, FieldList& fields);

  // Sets scope.row, or scope.fault if the message has only a key that the table cannot serve.
  // `json` is the scanned payload, or empty. REQUIRES: scope.table is set.
  void find_row(Scope& scope, BytesView json) const;
  // Says which key find_row() has looked for.
  Bytes describe_miss(Scope& scope, BytesView json) const;

 private:
  struct Candidate {
    Bytes name, folded_name;
    std::vector<Expression> spellings;  // The name as written, and in lower case.
  };
  static Value value_for(const Candidate& candidate, Scope& scope, BytesView json);

  std::vector<Candidate> candidates_;
};

}  // namespace naru::broker
