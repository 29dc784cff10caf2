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

// What the broker can prove about the time of a receipt.
struct ReceiptAge {
  std::uint64_t least_ms = 0;
  std::uint64_t latest_date = 0;  // In Unix milliseconds, for one of an earlier boot; or 0.
  bool is_undated = false;        // Set if it can be any time before these limits.
};

struct BridgeReceipt {
  static constexpr BytesView property = "naru-receipt";

  std::uint64_t received_at = 0;  // By the wall clock of that moment; 0 if there is no receipt.
  bool is_of_earlier_run = false;
  bool is_indirect = false;       // It is resent, delayed or a will, so older than its receipt.
  bool is_retained_copy = false;  // A new subscription has brought it, and not its publisher.
  BytesView sender{};
  // The run that has received it, and the store time of that moment. 0 if its origin has no time.
  std::uint32_t incarnation = 0;
  std::uint64_t store_time = 0;

  void append_to(Bytes& properties) const {
    Bytes text{is_of_earlier_run ? 'e' : '-', is_indirect ? 'i' : '-',
               is_retained_copy ? 'c' : '-'};
    text.append(std::to_string(received_at));
    text.append(":").append(std::to_string(incarnation));
    text.append(":").append(std::to_string(store_time));
    append_user_property(properties, property, text.append(" ").append(sender));
  }

  static BridgeReceipt find(BytesView properties) {
    const BytesView text = find_user_property(properties, property).value_or("");
    const std::size_t space = text.find(' ', 3);
    if (space == BytesView::npos) return {};
    BridgeReceipt receipt{0, text[0] == 'e', text[1] == 'i', text[2] == 'c',
                          text.substr(space + 1)};
    const char* rest = std::from_chars(text.begin() + 3, text.end(), receipt.received_at).ptr;
    if (*rest == ':') rest = std::from_chars(rest + 1, text.end(), receipt.incarnation).ptr;
    if (*rest == ':') std::from_chars(rest + 1, text.end(), receipt.store_time);
    return receipt;
  }
};

}  // namespace naru::mqtt
