// broker/fleet/alert/alert_set.hpp
//
// AlertSet is the compiled form of all alert and trip definitions. It lists each field that they
// read once, so that a sample is searched once for all of them.
//
// No IO. Immutable, so all shards share one. Bounded by alerts_max and trips_max.
#pragma once

#include <memory>

#include "broker/fleet/alert/alert_definition.hpp"
#include "broker/fleet/alert/watch_condition.hpp"
#include "broker/rules/expression.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

struct CompiledDefinition {
  Bytes name, match;
  std::uint64_t id = 0;                 // A hash of what the rows depend on. They store it.
  std::optional<WatchCondition> on{};   // `when` or `begin`.
  std::optional<WatchCondition> off{};  // `clear` or `end`.
  std::optional<Expression> value{};    // `signal` or `speed`.
  std::optional<Expression> odometer{};
  std::uint64_t for_ms = 0, silent_ms = 0;
  std::vector<std::size_t> inputs{};  // For each field of the expressions, its AlertSet::Input.
  std::size_t condition_inputs = 0;   // So many of them, at the front, are read by `on` or `off`.
  NullValues null_values{};
  std::vector<std::size_t> value_inputs{};  // The AlertSet::Input of each field of `value`.
  std::vector<std::size_t> odometer_inputs{};
  std::vector<Bytes> carried_tags{};
  bool is_trip = false, each_feature = false;
  bool reads_position = false;  // In its expressions.
  bool follows_tags = false;    // Set if its expressions read tags.
  // Hashes of single expressions. They show what an edit of the definition has left unchanged.
  std::uint64_t on_id = 0, odometer_id = 0;

  bool is_silence_alert() const { return !is_trip && silent_ms != 0; }
  bool applies_to(BytesView device) const;
};

class AlertSet {
 public:
  struct Input {
    JsonPath path;
    Bytes leaf_path{};  // As in StateLeaf, up to the first array index.
    Bytes label{};      // Such as tyres[0].bar.
    bool has_index = false;
  };

  // An error names the definition and its key. `unloaded` names the alerts and trips that are
  // defined, but cannot be compiled.
  static Result<std::shared_ptr<const AlertSet>> compile(std::span<const AlertDefinition> alerts,
                                                         std::span<const TripDefinition> trips,
                                                         std::vector<Bytes> unloaded = {},
                                                         AlertSemantics semantics = {});

  // Returns a set with only this one of its trips, which then applies to every device.
  std::shared_ptr<const AlertSet> with_only(const CompiledDefinition& trip) const;

  // Both are sorted by name.
  const std::vector<CompiledDefinition>& alerts() const { return alerts_; }
  const std::vector<CompiledDefinition>& trips() const { return trips_; }
  // Returns null if no alert or trip has this id.
  const CompiledDefinition* find(std::uint64_t id) const;
  const std::vector<Bytes>& unloaded() const { return unloaded_; }
  const std::vector<Input>& inputs() const { return inputs_; }
  bool reads_position() const { return reads_position_; }
  bool reads_tags() const { return reads_tags_; }  // Also to carry them.
  // The keys that are carried, or that an expression names as a constant.
  const std::vector<Bytes>& tag_keys() const { return tag_keys_; }
  bool has_silence() const { return has_silence_; }
  bool empty() const { return alerts_.empty() && trips_.empty(); }
  // Returns true if a change at this path, given as in StateLeaf, changes an input.
  bool is_input(const CompiledDefinition& definition, BytesView path) const;

 private:
  struct Source {
    BytesView key, text;
  };

  Result<void> add(const AlertDefinition& alert);
  Result<void> add(const TripDefinition& trip);
  Result<void> parse(CompiledDefinition& definition, BytesView tags, Source on, Source off,
                     Source value, Source odometer = {});
  Result<void> parse_tags(CompiledDefinition& definition, BytesView keys);
  std::size_t add_input(const JsonPath& path);
  NullValues find_null_values(const CompiledDefinition& definition) const;
  std::uint64_t default_silent_ms(const CompiledDefinition& trip) const;

  AlertSemantics semantics_;
  std::vector<CompiledDefinition> alerts_, trips_;
  std::vector<Input> inputs_;
  std::vector<Bytes> unloaded_, tag_keys_;
  bool reads_position_ = false, reads_tags_ = false, has_silence_ = false;
};

}  // namespace naru::broker
