// broker/rules/element_rule.hpp
//
// ElementRule is what a rule does with each element of its `split` array. Its expressions see the
// element's members and the other members of the message.
//
// With computed names, the elements that agree in all else become one sample, as in an SQL pivot.
// A name that comes again begins the next sample.
//
// No IO. It never changes once it is made. Owned by Rule. Bounded as expansion.hpp says.
#pragma once

#include "broker/rules/report_fields.hpp"
#include "broker/rules/rule_findings.hpp"
#include "broker/rules/table_join.hpp"

namespace naru::broker {

struct ElementRule {
  Bytes split;
  bool is_state = false;
  std::optional<Expression> where{};
  Selection select{};
  ReportFields report{};
  TableJoin join{};
  FieldList fields{};  // Of all these.

  struct Made {
    Bytes payload;               // An envelope, or for state a batch. Empty if no element is left.
    WallMillis oldest = 0;       // The time of a batch's first sample, or 0.
    bool is_incomplete = false;  // Set if a sample is lost or has no time. It may be the newest.
  };
  // `outer` is the scope of the whole message. REQUIRES: the envelope has the array.
  Result<Made> apply(BytesView envelope, const Scope& outer, RuleFindings& findings) const;
};

// Call after the last expression of a scope. `json` is what was scanned for it.
void note_findings(Scope& scope, const TableJoin& join, BytesView json, RuleFindings& findings);

}  // namespace naru::broker
