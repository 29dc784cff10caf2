// broker/rules/selection.hpp
//
// Selection is the `select` of a rule: what the record's payload, a JSON object, is made of.
//
//   select *, received_at() as received_at    all the payload has, and one member more
//   select client_id, position.lat as lat     these two
//   select payload as ${topic[3]}             one whose name is computed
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
  enum class Mode : std::uint8_t {
    record,  // A value that is missing is null, and a fault fails the whole.
    // For a device's state, where null removes. A value that is missing is left out. One that
    // cannot be computed from the message's fields is {}: the old value stays, but fails guards.
    report,
  };
  struct Member {
    Bytes name, json;
  };

  void add(Bytes name, Expression value) {
    columns_.push_back({std::move(name), std::move(value)});
  }
  // The columns of one line, behind those of earlier ones. Nothing: it is good.
  std::optional<TextFault> add(BytesView line, FieldList& fields);

  bool empty() const { return columns_.empty() && computed_.empty() && !takes_all_; }
  bool computes_names() const { return !computed_.empty(); }
  bool takes_all() const { return takes_all_; }
  bool has(BytesView name) const;
  std::vector<Bytes> names() const;                     // Of its columns, beside '*'.
  std::size_t size() const { return columns_.size(); }  // The same.
  // REQUIRES: !empty(). Where something does not fit, scope.fault says so.
  Bytes make(Scope& scope, Mode mode = Mode::record) const;
  // The two halves of make(): the object of the fixed names, and the members with computed ones.
  // A member whose name is null is left out.
  Bytes make_fixed(Scope& scope, Mode mode) const;
  std::vector<Member> make_computed(Scope& scope, Mode mode) const;

 private:
  struct Column {
    Bytes name;
    Expression value;
    std::size_t present = 0;  // Where the field of this name is in the FieldList.
  };

  struct ComputedColumn {
    Expression name, value;
  };

  Bytes add_to_all(Scope& scope, Mode mode) const;

  std::vector<Column> columns_;
  std::vector<ComputedColumn> computed_;
  bool takes_all_ = false;
  std::size_t whole_ = 0;  // Where the payload itself is in the FieldList.
};

// REQUIRES: `object` is a JSON object.
void add_to_object(Bytes& object, const Selection::Member& member);

}  // namespace naru::broker
