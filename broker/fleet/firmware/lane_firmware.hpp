// broker/fleet/firmware/lane_firmware.hpp
//
// LaneFirmware answers a device that has a firmware command: where it can download the file, and
// whether it may install it now. Both answers pass the command's gate.
//
// A download address ends in a random ticket, which only this leader knows. Each use passes the
// gate again, so an address stops working with its command. The permission to install is stored as
// the state `running` before the device gets it. That answer can be lost, so a running command can
// still be withdrawn; the result of an installation that has begun is then a late result.
//
// No IO. Used on one shard. Owned by ShardFleet. A command has a few tickets, for an hour each.
#pragma once

#include <map>

#include "broker/fleet/firmware/arrived_versions.hpp"
#include "broker/fleet/firmware/firmware_messages.hpp"
#include "broker/fleet/lane/device_protocol.hpp"
#include "broker/session/command/command_gate.hpp"

namespace naru::broker {

class LaneClients;
class LaneCommands;

inline constexpr BytesView download_path = "firmware";  // The segment before a ticket.

// Returns nothing unless the text has the form of a ticket.
std::optional<LaneId> lane_of_ticket(BytesView ticket);

class LaneFirmware final : public DeviceProtocol {
 public:
  static constexpr StoreMillis ticket_lifetime = 3'600'000;

  LaneFirmware(LaneContext& context, const LaneClients& clients, LaneCommands& commands,
               DeviceReplies& replies)
      : context_(context), clients_(clients), commands_(commands), replies_(replies) {}

  // Returns the file that the ticket gives access to now.
  std::optional<FirmwareImage> redeem(LaneState& lane, BytesView ticket) const;
  // Returns a job's document with addresses in place of its placeholders, if that is turned on.
  Bytes fill_placeholders(const verdict::Send& send, BytesView document);
  ArrivedVersions& versions() { return versions_; }

  bool serve(const hop::StreamAppend& append) override;
  void on_report(const hop::StreamAppend& report, const ReportHead& head) override;
  // The device asks before each step, so it does not act on its acknowledgement.
  bool is_unacknowledged(const CommandRow& command) const override {
    return command.name == firmware_command;
  }
  bool progresses_while_accepted(const CommandRow& command) const override {
    return command.name == firmware_command;
  }
  CommandDelay explain_delay(const CommandRow& command) const override;
  void on_command_written(LaneState& lane, const CommandRow& command, UnitDraft& unit) override;
  void on_command_settled(LaneState& lane, const CommandRow& command, bool has_failed) override;
  void on_tick() override;

 private:
  struct Ticket {
    Bytes device, command;
    FirmwareImage image;
    StoreMillis expires_at = 0;
  };
  struct Tickets {
    std::map<Bytes, Ticket, std::less<>> by_text;
    std::map<Bytes, Bytes> newest;  // The text, by device, command and file.
  };

  CommandVerdict decide_step(LaneState& lane, const CommandRow& command,
                             FirmwareRequest::Step step) const;
  // Returns the text of a ticket that has at least half of its lifetime left.
  const Bytes& issue(const verdict::Send& send, const FirmwareImage& image);
  Bytes url_of(BytesView ticket) const;
  void answer(LaneState& lane, const Bytes& device, const FirmwareRequest& request);

  LaneContext& context_;
  const LaneClients& clients_;
  LaneCommands& commands_;
  DeviceReplies& replies_;
  LaneLocal<Tickets> tickets_{context_.leading};
  // By device and command: the requests that wait for the commit of `running`.
  LaneLocal<std::map<Bytes, FirmwareRequest>> starting_{context_.leading};
  ArrivedVersions versions_{context_};
  LaneId swept_ = 0;
};

}  // namespace naru::broker
