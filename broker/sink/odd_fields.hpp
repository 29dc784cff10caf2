// broker/sink/odd_fields.hpp
//
// OddFields keeps one device from breaking readers that infer a schema from JSON lines. DuckDB
// fails on names that differ only in case, even across files, and on a repeated name. An empty
// name, "n/a" for a number or a truncated object takes the types from the other records' fields.
//
// For each file, call begin_file(), count() for every line, and decide(). If decide() returns true,
// pass every line through append_screened(). Counts of names carry over to later files. A form
// that two keys use is never odd, because it can belong to a second type of device.
//
// No IO. One thread at a time. Holds at most fields_max fields, and a hash for each odd key of the
// file. Further fields are not checked.
#pragma once

#include <array>

#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include "broker/sink/field_types.hpp"

namespace naru::broker {

class OddFields {
 public:
  static constexpr std::size_t fields_max = 10'000;

  void begin_file();
  // Takes an NDJSON line of SinkFormat without its newline. Ignores any other text.
  void count(BytesView line);
  // Returns false if no line of this file changes.
  bool decide();
  // Appends the line and a newline. A "payload" loses its odd fields, and is then followed by
  // "payload_text" with the original. Such a line never changes again.
  void append_screened(Bytes& out, BytesView line) const;

 private:
  using KeyHash = std::uint32_t;

  struct Usage {
    static constexpr std::uint8_t keys_max = 4;
    std::uint64_t times = 0;
    std::array<KeyHash, keys_max> keys{};  // The first key_count distinct keys.
    std::uint8_t key_count = 0;

    void add(KeyHash key);
    auto rank() const { return std::pair{key_count, times}; }
  };

  // One spelling of one path. The elements of an array share a path.
  struct Field {
    FieldId folded_id = 0;          // Equal for names that differ only in case.
    std::uint64_t last_object = 0;  // The latest object with this name, numbered by objects_.
    Usage all;
    Usage typed;    // Values other than strings and null.
    Usage strings;  // In this file.
    bool has_empty_name = false;
    bool is_in_file = false;
    bool has_odd_name = false;     // Set by decide().
    bool has_odd_strings = false;  // Set by decide().
  };

  void count_member(FieldId parent, BytesView name, const JsonSpan& value, std::uint64_t object);
  void count_children(FieldId id, const JsonSpan& value);
  bool is_lone(const Usage& usage) const;
  bool is_odd(FieldId id, const JsonSpan& value) const;
  // These return true if they have left out a field.
  bool append_value(Bytes& out, FieldId id, const JsonSpan& value) const;
  bool append_object(Bytes& out, FieldId id, BytesView object) const;

  boost::unordered_flat_map<FieldId, Field> fields_;
  boost::unordered_flat_set<KeyHash> odd_keys_;  // Only their lines can change.
  Usage records_;
  std::uint64_t objects_ = 0;
  KeyHash key_ = 0;  // Of the line that is being counted.
};

}  // namespace naru::broker
