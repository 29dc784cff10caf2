// broker/bridge/date_floors.hpp
//
// A remote Naru dates messages late by the delay of their connection. DateFloors remembers that of
// a bridge's last connections, so that a faster one dates no message before its predecessors.
//
// No IO: its owner stores its rows. Used on the bridges' thread.
#pragma once

#include <vector>

#include "broker/mqtt/bridge_receipt.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class DateFloors {
 public:
  // `rows` is the last result of on_connected() in an earlier run, or empty.
  DateFloors(const Bytes& rows, std::uint32_t incarnation);

  // Takes when the CONNECT was sent, and when the remote broker has answered it by its own clock.
  // Returns the rows to store.
  Bytes on_connected(StoreMillis sent_at, WallMillis answered_at);
  // Notes a message that is sent. Returns its earliest date, or 0 if it needs none.
  WallMillis on_sent(const mqtt::BridgeReceipt& receipt, const mqtt::ReceiptAge& age,
                     StoreMillis now);

 private:
  struct Link {
    std::uint32_t incarnation = 0;
    std::int64_t sent_at = 0, answered_at = 0;
    std::int64_t newest = INT64_MAX;  // The store time of its newest message, at the latest.

    std::int64_t latest_date(std::int64_t queued_at) const;
  };

  std::uint32_t incarnation_;
  std::vector<Link> links_;  // The last one is the present connection.
};

}  // namespace naru::broker
