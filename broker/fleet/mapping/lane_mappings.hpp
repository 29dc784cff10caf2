// broker/fleet/mapping/lane_mappings.hpp
//
// LaneMappings is the device protocol of devices that speak their own topics. Such a device cannot
// recognize a repeated command, so a command is written at most once:
//
//   1. RecipientQuery asks the lane of the device's client, and RecipientCheck its front.
//   2. If RecipientAnswer says that the client subscribes, the step `sent` is committed,
//      together with a MappedRow.
//   3. MappedCommand goes to that one connection. A crash before that loses the command.
//   4. A publish that may be the result arrives as an append to `$state`, and ends the command.
//
// Most results name no command. A device therefore has one `sent` command at a time. The next one
// waits for the result, or for `result_wait`; the earlier one then expires. Its result may still
// come. A device answers in order, so a result belongs to the oldest unanswered command that it
// fits.
//
// No IO. Used on one shard. Owned by ShardFleet. Bounded by the devices with an open command, and
// by the commands written within `late_result_wait`.
#pragma once

#include <set>
#include <vector>

#include "broker/fleet/lane/device_protocol.hpp"
#include "broker/fleet/mapping/mapped_presence.hpp"
#include "broker/fleet/mapping/mapping.hpp"
#include "broker/session/hop/hops_of_mappings.hpp"
#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class DeviceRows;
class LaneClients;
class LaneCommands;

class LaneMappings final : public DeviceProtocol {
 public:
  static constexpr WallMillis result_wait = 5'000;
  static constexpr StoreMillis late_result_wait = 120'000;

  LaneMappings(LaneContext& context, LaneParts& parts, LanePresence& presence);

  MappedPresence& presence() { return presence_; }
  void on(const hop::RecipientReady& ready) { note_client(ready.client_id); }
  void on(const hop::RecipientQuery& query);
  void on(const hop::RecipientAnswer& answer);
  // Takes every request that is not about a reserved topic, so it must be the last protocol.
  bool serve(const hop::StreamAppend& append) override;

  bool claims(const CommandRow& command) const override {
    return find_mark(command) != nullptr || mapping_of(command) != nullptr;
  }
  bool offer(LaneState& lane, const CommandRow& command) override;
  bool has_left(const LaneState& lane, const CommandRow& command) const override;
  CommandDelay explain_delay(const CommandRow& command) const override;

  void on_tick() override;
  void flush() override;
  void on_connected(const Presence& presence) override { note_client(presence.client_id); }
  void on_disconnected(const hop::Detach& detach) override {
    presence_.on_disconnected(detach.client_id);
  }
  void on_row_settled(LaneState& lane, DeviceRowName name, bool has_failed) override {
    if (has_failed && name.kind == DeviceRowKind::served) presence_.on_write_failed(lane);
  }
  void on_command_written(LaneState& lane, const CommandRow& command, UnitDraft& unit) override;
  void on_command_settled(LaneState& lane, const CommandRow& command, bool has_failed) override;
  void on_command_released(LaneState& /*lane*/, BytesView device) override { due_.emplace(device); }

 private:
  struct Device {
    Bytes obstacle;               // The last reason why its next command was not sent.
    Bytes sending;                // The id of the command whose step `sent` is being committed.
    Bytes mapping;                // The name of that command's mapping.
    ConnectionId connection = 0;  // The recipient of that command.
  };
  // The commands that were written to one connection and have no result yet, oldest first.
  struct Unanswered {
    struct Command {
      Bytes id;
      StoreMillis until = 0;  // From then on, its result counts as lost.
    };
    ConnectionId connection = 0;
    std::vector<Command> commands;
  };
  // The open, mapped commands of a device that matter now. Each can be null.
  struct Turn {
    const CommandRow* sent = nullptr;
    const CommandRow* next = nullptr;  // It is null while `sent` may still get its result.
  };

  // Returns the encoded MappedRow, or null.
  const Bytes* find_mark(const CommandRow& command) const;
  // Returns null also if the mapping that has sent the command is gone.
  const Mapping* mapping_of(const CommandRow& command) const;
  const CommandRow* find_sent(LaneState& lane, BytesView device) const;
  // Rejects the commands before `next` that do not fit their mapping.
  Turn find_turn(LaneState& lane, BytesView device);
  Result<Mapping::Outline> outline_of(const CommandRow& command) const;
  void note_client(const Bytes& client_id);
  void ask_for_recipient(LaneState& lane, const Bytes& device);
  void write(LaneState& lane, const CommandRow& command, ConnectionId connection);
  // Notes which unanswered command the message answers. Returns true if that is not `sent`, which
  // can be null.
  bool take_late_result(const hop::StreamAppend& append, const CommandRow* sent);
  void forget_lost_results();

  LaneContext& context_;
  const LaneClients& clients_;
  DeviceRows& rows_;
  LaneCommands& commands_;
  MappedPresence presence_;
  LaneLocal<TextMap<Device>> devices_{context_.leading};
  LaneLocal<TextMap<Unanswered>> unanswered_{context_.leading};  // By device.
  StoreMillis forget_at_ = 0;  // When forget_lost_results() scans next.
  // Until flush(): the devices whose next command may be ready, and those that have connected.
  std::set<Bytes> due_, connected_;
  std::shared_ptr<const MappingSet> offered_with_;  // The mappings of the last on_tick().
};

}  // namespace naru::broker
