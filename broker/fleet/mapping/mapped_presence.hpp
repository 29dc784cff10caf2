// broker/fleet/mapping/mapped_presence.hpp
//
// MappedPresence gives presence to the devices behind a mapping's `via`. Such a device is connected
// while that program is connected, if the program has reported the device, and not as offline.
//
// What the program has reported is a ServedRow, because a program that reconnects does not repeat
// it. Whether the program is connected is known to the lane of its client id. A shard with such
// rows asks that lane once a second, and after each change of a row.
//
// No IO. Used on one shard. Owned by LaneMappings. A lane has at most
// FleetSettings::devices_per_lane rows, and LanePresence erases a row with the device's presence.
#pragma once

#include <map>
#include <set>

#include "broker/fleet/mapping/mapped_row.hpp"
#include "broker/fleet/mapping/mapping.hpp"
#include "broker/session/hop/hops_of_mappings.hpp"
#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class LanePresence;
class UnitDraft;
struct LaneParts;

class MappedPresence {
 public:
  MappedPresence(LaneContext& context, LaneParts& parts, LanePresence& presence)
      : context_(context), parts_(parts), presence_(presence) {}

  // Stores what a program's message says about the device, if that differs from its row.
  void on_message(LaneState& lane, const Bytes& device, const storage::MessageView& message,
                  UnitDraft& unit);
  // The device's own connection or a gateway has ended, or the program's node was lost.
  void on_disconnected(const Bytes& device);
  // A device may have been connected or disconnected by a row that was then not stored.
  void on_write_failed(const LaneState& lane);
  // Disconnects the devices that no mapping gives to their program any longer.
  void on_mappings_changed();
  // Asks about the programs if that is due.
  void flush();
  void on(const hop::ProgramQuery& query);
  void on(const hop::ProgramAnswer& answer);

 private:
  // What a lane has done with the answers about one program.
  struct Program {
    std::optional<ConnectionId> applied;  // The connection with which all rows were compared.
    std::set<Bytes> changed;              // The devices to compare again.
  };

  std::optional<ServedRow> latest(const LaneState& lane, BytesView device) const;
  bool is_served(BytesView device, BytesView program) const;
  void note_change(const LaneState& lane, const Bytes& program, const Bytes& device);
  // Connects or disconnects the device, as its row and the answer require.
  void apply(const LaneState& lane, const Bytes& device, const hop::ProgramAnswer& answer);

  LaneContext& context_;
  LaneParts& parts_;
  LanePresence& presence_;
  LaneLocal<std::map<Bytes, Program>> programs_{context_.leading};
  StoreMillis ask_at_ = 0;
};

}  // namespace naru::broker
