// broker/bridge/bridge_clocks.hpp
//
// BridgeClocks is what a node knows about time. connect_clocks() derives from it the age and the
// earliest date of each message that a bridge sends.
//
// No IO. Used on the bridge's thread. Owned by the BridgeSettings that it is connected to.
#pragma once

#include <memory>

#include "broker/bridge/bridge_settings.hpp"

namespace naru::broker {

class BridgeClocks {
 public:
  virtual ~BridgeClocks() = default;
  virtual Instant now() const = 0;
  virtual StoreMillis store_now() const = 0;
  virtual WallMillis wall() const = 0;
  // Returns the age of a store time of that run, or nothing if the run is not in the boot log.
  virtual std::optional<mqtt::ReceiptAge> age_of(std::uint32_t incarnation,
                                                 StoreMillis at) const = 0;
  // A right clock shows at most `wall` now.
  virtual void date_boot(WallMillis wall) = 0;
  // The rows of DateFloors, which outlast a restart.
  virtual Bytes read_floors() const = 0;
  virtual void write_floors(const Bytes& rows) = 0;
};

// Sets age_of, on_remote_time and date_floor. `incarnation` is that of the present run.
void connect_clocks(BridgeSettings& settings, const std::shared_ptr<BridgeClocks>& clocks,
                    std::uint32_t incarnation);

}  // namespace naru::broker
