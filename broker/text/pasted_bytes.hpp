// broker/text/pasted_bytes.hpp
//
// Decodes bytes that a user has copied from a hex dump or from the output of base64. White space is
// ignored. No IO. Any thread.
#pragma once

#include "broker/text/hex.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {

inline Bytes without_white_space(BytesView text) {
  Bytes rest{text};
  std::erase_if(rest, [](char each) { return BytesView{" \t\r\n"}.find(each) != BytesView::npos; });
  return rest;
}

inline std::optional<Bytes> decode_pasted_hex(BytesView text) {
  return decode_hex(without_white_space(text));
}

inline std::optional<Bytes> decode_pasted_base64(BytesView text) {
  return decode_base64(without_white_space(text));
}

}  // namespace naru::broker
