// broker/mqtt/bridge_receipt.hpp
//
// BridgeReceipt is what a broker says about each message to its own bridge. It travels in a user
// property, which the bridge removes.
//
// Pure. `properties` is a checked block without its length.
#pragma once

#include <charconv>

#include "broker/mqtt/user_properties.hpp"

namespace naru::mqtt {

struct BridgeReceipt {
  static constexpr BytesView property = "naru-receipt";

  std::uint64_t received_at = 0;  // By the wall clock of that moment; 0 if there is no receipt.
  bool is_of_earlier_run = false;
  bool is_indirect = false;       // It is resent, delayed or a will, so older than its receipt.
  bool is_retained_copy = false;  // A new subscription has brought it, and not its publisher.
  BytesView sender{};
  std::uint32_t incarnation = 0;  // Of that earlier run.

  void append_to(Bytes& properties) const {
    Bytes text{is_of_earlier_run ? 'e' : '-', is_indirect ? 'i' : '-',
               is_retained_copy ? 'c' : '-'};
    text.append(std::to_string(received_at));
    if (is_of_earlier_run) text.append(":").append(std::to_string(incarnation));
    append_user_property(properties, property, text.append(" ").append(sender));
  }

  static BridgeReceipt find(BytesView properties) {
    const BytesView text = find_user_property(properties, property).value_or("");
    const std::size_t space = text.find(' ', 3);
    if (space == BytesView::npos) return {};
    BridgeReceipt receipt{0, text[0] == 'e', text[1] == 'i', text[2] == 'c',
                          text.substr(space + 1)};
    const char* const rest = std::from_chars(text.begin() + 3, text.end(), receipt.received_at).ptr;
    if (*rest == ':') std::from_chars(rest + 1, text.end(), receipt.incarnation);
    return receipt;
  }
};

}  // namespace naru::mqtt
