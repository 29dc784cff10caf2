// broker/rules/selection.hpp
//
// Selection is the `select` of a rule: what the record's payload, a JSON object, is made of.
//
//   select *, received_at() as received_at    all the payload has, and one member more
//   select client_id, position.lat as lat     these two
//
// A member that the payload has already is written anew where it stands.
//
// Sans-IO. Made at start and never changed; any thread may use it. Bounded by its columns.
#pragma once

#include <vector>

#include "broker/rules/expression.hpp"

namespace naru::broker {

class Selection {
 public:
  // The columns of one line, behind those of earlier ones. Nothing: it is good.
  std::optional<TextFault> add(BytesView line, FieldList& fields);

  bool empty() const { return columns_.empty() && !takes_all_; }
  bool takes_all() const { return takes_all_; }
  bool has(BytesView name) const;
  std::vector<Bytes> names() const;                     // Of its columns, beside '*'.
  std::size_t size() const { return columns_.size(); }  // The same.
  // REQUIRES: !empty(). Where something does not fit, scope.fault says so.
  Bytes make(Scope& scope) const;

 private:
  struct Column {
    Bytes name;
    Expression value;
    std::size_t present = 0;  // Where the field of this name is in the FieldList.
  };

  Bytes add_to_all(Scope& scope) const;

  std::vector<Column> columns_;
  bool takes_all_ = false;
  std::size_t whole_ = 0;  // Where the payload itself is in the FieldList.
};

}  // namespace naru::broker
