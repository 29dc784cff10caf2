// broker/bridge/bridge_clocks.cpp
#include "broker/bridge/bridge_clocks.hpp"

#include <algorithm>

#include "broker/bridge/date_floors.hpp"

namespace naru::broker {

namespace {

mqtt::ReceiptAge age_of_receipt(const mqtt::BridgeReceipt& receipt, const BridgeClocks& clocks) {
  if (const auto age = clocks.age_of(receipt.incarnation, receipt.store_time)) return *age;
  // A message of a cluster, or of a run that is not in the log, has only its wall time.
  constexpr WallMillis member_offset_max = 1'000;
  const WallMillis wall = clocks.wall();
  return {wall - std::min(wall, receipt.received_at), 0,
          receipt.incarnation != 0 || receipt.received_at > wall + member_offset_max};
}

}  // namespace

void connect_clocks(BridgeSettings& settings, const std::shared_ptr<BridgeClocks>& clocks,
                    std::uint32_t incarnation) {
  const auto floors = std::make_shared<DateFloors>(clocks->read_floors(), incarnation);
  settings.age_of = [clocks](const mqtt::BridgeReceipt& receipt) {
    return age_of_receipt(receipt, *clocks);
  };
  if (settings.planted == PlantedBridgeFault::hide_age)
    settings.age_of = [](const mqtt::BridgeReceipt&) { return mqtt::ReceiptAge{}; };
  settings.on_remote_time = [clocks, floors](Instant asked_at, WallMillis time) {
    const auto waited = static_cast<WallMillis>((clocks->now() - asked_at) / Millis{1});
    clocks->date_boot(time + waited);
    clocks->write_floors(floors->on_connected(clocks->store_now() - waited, time));
  };
  settings.date_floor = [clocks, floors,
                         age_of = settings.age_of](const mqtt::BridgeReceipt& receipt) {
    return floors->on_sent(receipt, age_of(receipt), clocks->store_now());
  };
}

}  // namespace naru::broker
