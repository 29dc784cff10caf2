// broker/sink/field_types.hpp
//
// FieldTypes counts which type the keys of a stream send in each field. InfluxDB and OpenSearch
// give a field the type of its first value in each shard or index, so their sinks count a whole
// batch and then ask which values may come first. A key has one vote, however often it sends.
//
// No IO. One thread at a time. Holds at most fields_max fields.
#pragma once

#include <array>
#include <cstdint>

#include <boost/unordered/unordered_flat_map.hpp>

#include "broker/text/json/json_scan.hpp"

namespace naru::broker {

// Of two types with equal votes, the earlier one wins.
enum class FieldType : std::uint8_t {
  number,
  boolean,
  text,
  date,
  object,
  placeholder,  // A string such as "n/a", which devices send in fields of any type.
  custom,       // Only as a stored type: one that an operator has chosen.
};

// Never returns `date`. REQUIRES: the value is neither null nor an array.
FieldType field_type_of(const JsonSpan& value);

// "float", "boolean", "string", "date" or "object". The first three are InfluxDB's names.
BytesView field_type_name(FieldType type);
// A value that its own field cannot hold goes into one with this suffix, such as speed__float.
Bytes typed_field_suffix(FieldType type);

// A hash of a field's path, which starts with its measurement or index.
using FieldId = std::uint64_t;
FieldId field_id(FieldId parent, BytesView name);

class FieldTypes {
 public:
  static constexpr std::size_t fields_max = 100'000;
  // A majority needs `quorum` keys to replace a stored type, or else `run_min` values in a row.
  static constexpr int quorum = 3, run_min = 100;

  enum class Verdict : std::uint8_t {
    fits,
    undecided,  // Too few keys have sent the field to tell.
    odd,
  };

  void vote(FieldId id, FieldType type, std::uint64_t key_hash);
  // Notes that the service has the field with this type. Shards can differ, so types add up.
  void add_stored(FieldId id, FieldType type);
  void forget_stored();

  Verdict check(FieldId id, FieldType type) const;
  // Returns true if the type has the votes to replace a stored type.
  bool has_majority(FieldId id, FieldType type) const;
  // Returns true if at most one key sends the type, and a quorum sends another one.
  bool is_outvoted(FieldId id, FieldType type) const;
  // Returns true if a quorum of keys sends the field.
  bool is_shared(FieldId id) const;
  bool is_stored(FieldId id, FieldType type) const;
  // Returns true if the field is stored, but neither with this type nor with a custom one.
  bool is_stored_otherwise(FieldId id, FieldType type) const;
  // Returns true once for each field, when the type has a majority. For a log line.
  bool announce_majority(FieldId id, FieldType type);

 private:
  struct Field {
    // For each type, a bit for each voter. Keys share the 64 bits, so a large fleet is sampled.
    std::array<std::uint64_t, static_cast<std::size_t>(FieldType::custom)> voters{};
    std::uint8_t stored = 0;  // A bit for each type.
    FieldType latest = FieldType::number;
    std::uint8_t run = 0;       // Values of the type `latest` in a row, up to run_min.
    bool is_announced = false;  // Set by announce_majority().

    std::uint64_t all_voters() const;
    int votes(FieldType type) const;
    FieldType leader() const;  // Never `placeholder`.
    bool is_stored(FieldType type) const;
    bool has_majority(FieldType type) const;
  };

  Field& find_or_add(FieldId id);

  boost::unordered_flat_map<FieldId, Field> fields_;
};

}  // namespace naru::broker
