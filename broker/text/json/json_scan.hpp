// broker/text/json/json_scan.hpp
//
// Checks a JSON text in one pass and finds wanted fields in it, without building the document and
// without allocating: what a rule asks of a message costs one look at its bytes.
//
// Sans-IO; pure. Lives on any thread. What is found points into the text.
// Bounded by: the text, scan_depth_max levels, scan_paths_max fields at once.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <variant>
#include <vector>

#include "storage/base/bytes.hpp"

namespace naru::broker {

inline constexpr std::size_t scan_depth_max = 64;
inline constexpr std::size_t scan_paths_max = 64;

// A value where it stands.
struct JsonSpan {
  enum class Kind : std::uint8_t { missing, null, boolean, number, text, array, object };
  Kind kind = Kind::missing;
  BytesView raw;  // As written; a text with its quotes.
};

// By the first byte of a value that was scanned.
JsonSpan::Kind kind_of_json(char first);

// The way to a field: names of members and, from 0, places in arrays. Empty: the whole text.
using JsonStep = std::variant<Bytes, std::size_t>;
using JsonPath = std::vector<JsonStep>;

// False: the text is not JSON (RFC 8259, in UTF-8), or nests too deep. found[i] is what stands at
// paths[i]; where a name repeats, the last counts. REQUIRES: as many found as paths.
bool scan_json(BytesView text, std::span<const JsonPath> paths, std::span<JsonSpan> found);
inline bool is_json(BytesView text) { return scan_json(text, {}, {}); }
// Returns the value at the path, or a missing one if there is none or the text is not JSON.
inline JsonSpan json_value_at(BytesView text, const JsonPath& path) {
  JsonSpan found;
  return scan_json(text, {&path, 1}, {&found, 1}) ? found : JsonSpan{};
}
// Returns the value that the text consists of, or a missing one if the text is not JSON.
inline JsonSpan whole_json(BytesView text) { return json_value_at(text, {}); }
// Returns the offset at which the text stops being JSON, or nothing if all of it is JSON.
std::optional<std::size_t> find_json_fault(BytesView text);

// What a text says. `scratch` is used only where it has escapes. REQUIRES: it was scanned.
BytesView said(const JsonSpan& text, Bytes& scratch);
// Appends a text with its quotes and escapes. Bytes that are not UTF-8 pass through.
void append_json_text(Bytes& out, BytesView text);

// The members of an object or the elements of an array, in order. REQUIRES: it was scanned.
class JsonWalk {
 public:
  explicit JsonWalk(BytesView raw) : at_(raw.data() + 1), is_object_(raw.front() == '{') {}

  struct Entry {
    BytesView name;  // Of a member, as written, with its quotes.
    JsonSpan value;
  };
  bool next(Entry& entry);  // False: there is no more.

 private:
  const char* at_;
  bool is_object_;
};

}  // namespace naru::broker
