// broker/text/json/json_fault.cpp
#include "broker/text/json/json_fault.hpp"

#include <algorithm>
#include <string>

#include "broker/text/hex.hpp"
#include "broker/text/json/json_scan.hpp"

namespace naru::broker {
namespace {

Bytes name_json_fault(BytesView text, std::size_t offset) {
  if (offset == text.size()) return "unexpected end";
  const char found = text[offset];
  // Where another value would be valid, only the depth limit rejects a bracket.
  if ((found == '[' || found == '{') &&
      find_json_fault(Bytes{text.substr(0, offset)} + " null") == offset + 5) {
    return "more than " + std::to_string(scan_depth_max) + " levels of nesting";
  }
  if (found == '\'') return "unexpected single quote";
  if (found >= ' ' && found <= '~') return Bytes{"unexpected '"} + found + "'";
  return "unexpected 0x" + encode_hex(text.substr(offset, 1));
}

}  // namespace

std::optional<Bytes> describe_json_fault(BytesView text) {
  const std::optional<std::size_t> offset = find_json_fault(text);
  if (!offset) return std::nullopt;
  const BytesView before = text.substr(0, *offset);
  const auto starts_code_point = [](char each) { return (each & 0xc0) != 0x80; };
  const auto line = std::ranges::count(before, '\n') + 1;
  const auto column =
      std::ranges::count_if(before.substr(before.rfind('\n') + 1), starts_code_point) + 1;
  return name_json_fault(text, *offset) + " at line " + std::to_string(line) + ", column " +
         std::to_string(column) + " (byte " + std::to_string(*offset) + ")";
}

}  // namespace naru::broker
