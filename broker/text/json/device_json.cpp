// broker/text/json/device_json.cpp
#include "broker/text/json/device_json.hpp"

#include <algorithm>
#include <array>
#include <string>

#include "broker/text/hex.hpp"
#include "broker/text/saved_text.hpp"

namespace naru::broker {
namespace {

constexpr BytesView byte_order_mark = "\xef\xbb\xbf";
constexpr BytesView json_null = "null";

// Returns the size of the string, word or single other byte at the front.
std::size_t loose_token_size(BytesView text) {
  if (text.front() != '"') {
    return std::max<std::size_t>(1, std::min(text.find_first_of("\"{}[],: \t\r\n"), text.size()));
  }
  std::size_t end = 1;
  while (end < text.size() && text[end] != '"') end += text[end] == '\\' ? 2u : 1u;
  return std::min(end + 1, text.size());
}

// "ovf" is what Arduino prints for a float that is too large.
bool is_non_finite(BytesView word) {
  constexpr auto words = std::to_array<BytesView>({"nan", "inf", "infinity", "ovf"});
  constexpr std::size_t word_size_max = 8;
  if (word.starts_with('-') || word.starts_with('+')) word.remove_prefix(1);
  if (word.size() < 3 || word.size() > word_size_max || word.front() < 'A') return false;
  return std::ranges::count(words, fold_case(word)) != 0;
}

// Calls visit(token, replacement) for each token until it returns false.
template <class Visit>
void each_token(BytesView text, Visit visit) {
  while (!text.empty()) {
    const BytesView token = text.substr(0, loose_token_size(text));
    if (!visit(token, is_non_finite(token) ? json_null : token)) return;
    text.remove_prefix(token.size());
  }
}

// Maps an offset in the repaired text back to the text as it was sent.
std::size_t original_offset(BytesView text, std::size_t repaired) {
  std::size_t offset = 0;
  each_token(text, [&](BytesView token, BytesView replacement) {
    if (repaired < replacement.size()) return false;
    repaired -= replacement.size();
    offset += token.size();
    return true;
  });
  return offset + repaired;
}

}  // namespace

Result<Bytes> repair_device_json(BytesView payload) {
  const std::size_t start = payload.starts_with(byte_order_mark) ? byte_order_mark.size() : 0;
  BytesView text = payload.substr(start);
  text = text.substr(0, text.find_last_not_of(BytesView{"\0 \t\r\n", 5}) + 1);
  Bytes json;
  std::size_t depth = 0;
  each_token(text, [&](BytesView token, BytesView replacement) {
    json += replacement;
    if (token == "[" || token == "{") ++depth;
    if ((token == "]" || token == "}") && depth > 0) --depth;
    return depth <= scan_depth_max;  // The scan ends at this bracket or before it.
  });
  const std::optional<std::size_t> fault = find_json_fault(json);
  if (!fault) return json;
  const std::size_t offset = start + original_offset(text, *fault);
  const Bytes what = *fault == json.size() || offset >= payload.size()
                         ? "it ends early"
                         : "unexpected 0x" + encode_hex(payload.substr(offset, 1));
  return Error{Errc::invalid,
               "the payload is not JSON: " + what + " at byte " + std::to_string(offset)};
}

}  // namespace naru::broker
