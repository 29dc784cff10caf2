// broker/rules/rule.hpp
//
// Rules put publishes into streams: `from` filters choose by topic and `where` by what is in the
// message, `select` says what is stored, `key` whose record it is, and `split` makes many of one.
// A publish that does not fit goes to the dead-letter stream with the reason.
//
// Sans-IO. A Rule never changes; any thread may evaluate it.
// Bounded by: rules in the configuration; a key by key_size_max.
#pragma once

#include <optional>
#include <vector>

#include "broker/rules/element_rule.hpp"
#include "broker/rules/expansion.hpp"
#include "broker/rules/key_template.hpp"
#include "broker/rules/payload_json.hpp"
#include "broker/rules/report_head.hpp"
#include "broker/rules/rule_input.hpp"
#include "broker/rules/selection.hpp"
#include "broker/rules/table_join.hpp"

namespace naru::broker {

struct Rule {
  Bytes name;
  std::vector<Bytes> from;
  Bytes stream;
  KeyTemplate key;
  std::optional<Expression> where = {};
  std::vector<Expression> where_at_first = {};  // Parts of it that ask nothing of the payload.
  Selection select = {};
  Bytes split = {};        // A member of the payload; empty: none.
  std::uint64_t pace = 0;  // Milliseconds between the records that it makes; 0: none.
  PayloadKind payload = PayloadKind::json;
  TableJoin join = {};
  ReportFields report = {};  // Unless the rule splits.
  RuleInput input = {};
  std::optional<ElementRule> elements = {};  // Set if the rule itself looks at each element.
  std::optional<KeyTemplate> each_key = {};  // If it is set, `key` is not used.
  FieldList fields = {};  // That all of these ask for, the key's first. None: only the key's.

  // Why a rule has not taken a message.
  enum class Omission : std::uint8_t { none, filtered, empty_payload, not_object, no_element };
  struct Outcome {
    bool is_taken = true;  // If false, `omission` has the reason.
    Bytes key;             // Of a dead letter: whose it is.
    StreamNote note = StreamNote::none;
    Bytes note_text;               // "RULE", or "RULE: TEXT" where there is a note.
    std::optional<Bytes> payload;  // Where it is another than the message's.
    bool is_skipped =
        false;  // Set if a state rule leaves out a sample, or a payload that is not an object.
    Omission omission = Omission::none;
    RuleFindings findings{};
    ReportHead head{};              // Of a rule with `to $state`, as if the message had come live.
    std::vector<Outcome> others{};  // With each_key: those of the further keys. Each is taken.
  };
  Outcome judge(const storage::MessageView& message, const LookupTable* table) const;
  // Returns the key of a message that judge() did not take, or its sender if the key is unknown.
  Bytes device_of(const storage::MessageView& message, const LookupTable* table) const;
  // Returns true if the rule's output is JSON, whatever the encoding of the payload.
  bool converts_to_json() const {
    return payload == PayloadKind::protobuf || !select.empty() || !split.empty() ||
           stream == state_stream;
  }
  // A column that it looks up and these leave out; null: none.
  const Bytes* missing_column(const std::vector<Bytes>& columns) const;
  // For a message that was judged already and has found no room under its key.
  Outcome put_under(Bytes own_key, const storage::MessageView& message) const;

 private:
  bool is_out_at_first(const storage::MessageView& message) const;
  Outcome judge_payload(DecodedPayload& decoded, const LookupTable* table) const;
  Outcome dead(const storage::MessageView& message, StreamNote why, BytesView text) const;
  void note_envelope(Outcome& outcome) const;
  Outcome date_report(BytesView json, Scope& scope, Outcome outcome) const;
  // Decodes and scans the payload. `found` has room for each path.
  Result<void> read(DecodedPayload& decoded, std::span<JsonSpan> found) const;
  const std::vector<JsonPath>& paths() const {
    return (fields.paths().empty() ? key.fields() : fields).paths();
  }
  // All that `where` has let pass.
  Outcome make(const DecodedPayload& decoded, Scope& scope) const;
  Outcome make_parts(Scope& scope, Outcome outcome) const;
  Outcome make_parts_by_key(Scope& scope, BytesView envelope, const KeyTemplate& element_key) const;
  std::optional<Outcome> reject_envelope(const storage::MessageView& message,
                                         Envelope envelope) const;
};

using RuleSet = std::vector<Rule>;

// A rule as its operator has written it.
struct RuleText {
  Bytes name;
  std::vector<Bytes> from;
  Bytes stream, key, where, split;
  std::vector<Bytes> select;
  PayloadKind payload = PayloadKind::json;
  bool has_table = false;
  const LookupTable* table = nullptr;  // Null also where it has not been read.
  std::uint64_t pace = 0;              // Milliseconds.
  Bytes time = {};
  Bytes position = {};
  struct Each {
    Bytes where;
    std::vector<Bytes> select;
    Bytes key = {};
  } each = {};
  RuleInput input = {};
  Bytes transient = {};
};
// at: its option that is wrong, where that is one by itself.
Result<Rule> make_rule(const RuleText& text, BytesView* at = nullptr);
// What is wrong with one line of it, by its option's name.
std::optional<TextFault> fault_in_rule(BytesView option, BytesView line);

}  // namespace naru::broker
