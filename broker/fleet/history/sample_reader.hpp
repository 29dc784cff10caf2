// broker/fleet/history/sample_reader.hpp
//
// SampleReader turns the stored records of one stream into samples with their times of measurement.
//
// A record that still is the device's message goes through the rules with `to $state` again, so its
// samples have the state's names and times. Any other record is taken as its readers see it.
//
// No IO. It never changes once it is made, so any thread may use it. Bounded as report.hpp says.
#pragma once

#include "broker/fleet/device/state_section.hpp"
#include "broker/rules/record_zones.hpp"

namespace naru::broker {

struct TimedSample {
  WallMillis at = 0;            // Never after the time of receipt.
  StateLeaves values;           // A patch for StateSection::merge(), sorted by path.
  bool is_device_time = false;  // Cleared if `at` is the time of receipt.
};

class SampleReader {
 public:
  enum class Mode : std::uint8_t {
    state,    // As close as possible to what the device's state was given.
    history,  // Also the fields that a state rule leaves out, and times that no rule names.
  };
  SampleReader(const RuleSnapshot& rules, BytesView stream, Mode mode = Mode::state);

  // Returns the samples, oldest first. Returns none for a record that is not an object, a dead
  // letter, or a copy that was redriven to a sink.
  std::vector<TimedSample> read(const storage::StreamRow& row) const;
  const RecordZones& zones() const { return zones_; }

 private:
  struct StateRule {
    Rule rule;  // Without the decoding that the stream's rule has done.
    LookupTableRef table;
  };
  struct Writer {
    Rule rule;
    std::vector<StateRule> state_rules;
  };

  const Writer* writer_of(const storage::StreamRow& row, BytesView topic) const;
  // Returns false if the rule does not take the message for this key.
  static bool replay(const StateRule& state, BytesView key, const storage::MessageView& message,
                     std::vector<TimedSample>& samples);
  TimedSample read_part(const Writer* writer, const storage::MessageView& part) const;

  std::vector<Writer> writers_;
  RecordZones zones_;
  Mode mode_;
};

// Returns true if the broker's messages on this topic repeat values of any age from a state.
bool quotes_state(BytesView topic);

// Returns true if a rule writes messages to the stream that can also reach a rule with `to $state`.
bool feeds_state(const RuleSet& rules, BytesView stream);

}  // namespace naru::broker
