// broker/fleet/erasure/erasure_matcher.hpp
//
// ErasureMatcher decides whether a stored message has data that an erasure covers, wherever the
// message is stored. It asks two questions:
//
//   Whose is it?   The record's key; else the key that a rule gives the message; for the audit
//                  record of a publish, the same of the published message.
//   From when?     Its time of receipt; the times that a derived message carries; the times of its
//                  samples, by the state rules; without such a rule, the times in its payload.
//
// No IO. Used on one thread at a time. It keeps a SampleReader for each stream that it has seen.
#pragma once

#include <map>

#include "broker/fleet/history/sample_reader.hpp"
#include "broker/rules/measurement_times.hpp"
#include "storage/tables/erasure_rows.hpp"

namespace naru::broker {

enum class ErasureMatch : std::uint8_t {
  none,
  covered,
  // The message may have data of the range, but nothing proves it. It stays, and is reported.
  doubtful,
};

class ErasureMatcher {
 public:
  ErasureMatcher(storage::ErasureScope scope, RuleSnapshot rules)
      : scope_(std::move(scope)), rules_(std::move(rules)) {}

  const storage::ErasureScope& scope() const { return scope_; }
  // `message` is the row's.
  ErasureMatch match_record(BytesView stream, const storage::StreamRow& row,
                            const storage::MessageView& message);
  // Another client's message is doubtful if only its topic names the device. For a range, it is
  // also doubtful unless a state rule maps it: it can be the device's configuration.
  ErasureMatch match_retained(const storage::MessageRef& message);
  // Returns the times by which a record of this device is proved to belong to a range: those of its
  // receipt and of its samples, and those that it carries. The scope is this device's afterwards.
  std::vector<MeasurementTimes::Span> times_of(BytesView device, BytesView stream,
                                               const storage::StreamRow& row,
                                               const storage::MessageView& message);

 private:
  // A stored message as its device's history would read it.
  struct Reading {
    storage::StreamRow record;
    const SampleReader& reader;
    std::vector<TimedSample> samples;
    bool is_as_sent = false;  // Set for a rule's dead letter and for a retained message.
  };
  Reading read(BytesView stream, const storage::StreamRow& row,
               const storage::MessageView& message);
  // Returns the key that the rule at this place gives the message, or an empty string.
  Bytes key_by_rule(std::size_t place, const storage::MessageView& message) const;
  // Returns a rule that gives the message the device's key, or null. It prefers a state rule.
  const Rule* find_mapping_rule(const storage::MessageView& message) const;
  bool is_audit_of_device(const storage::MessageView& audit) const;
  bool is_dead_letter_of_device(const storage::StreamRow& row,
                                const storage::MessageView& message) const;
  // REQUIRES: the message is the device's.
  ErasureMatch match_times(BytesView stream, const storage::StreamRow& row,
                           const storage::MessageView& message);

  storage::ErasureScope scope_;
  RuleSnapshot rules_;
  std::map<Bytes, SampleReader> readers_;  // By stream.
};

}  // namespace naru::broker
