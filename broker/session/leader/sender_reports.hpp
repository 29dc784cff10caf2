// broker/session/leader/sender_reports.hpp
//
// SenderReports publishes the states of a command that an MQTT client has sent: each on the
// sender's state topic, and a final one on its Response Topic too. A message enters an outbox in
// the unit of its step, so neither a crash nor a failover can lose it.
//
// No IO. Used on one shard. Owned by LaneCommands. It has no state.
#pragma once

#include "broker/session/command/command_reason.hpp"
#include "broker/session/command/command_sender.hpp"
#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class LaneOutboxes;
class Publisher;

class SenderReports {
 public:
  SenderReports(LaneContext& context, LaneOutboxes& outboxes, Publisher& publisher)
      : context_(context), outboxes_(outboxes), publisher_(publisher) {}

  // Reports the command's newest step. Does nothing for any other kind of sender. For `delay`, see
  // command_event().
  void add(LaneState& lane, const CommandRow& command, const CommandSender& sender, UnitDraft& unit,
           CommandReason delay = CommandReason::none);

 private:
  LaneContext& context_;
  LaneOutboxes& outboxes_;
  Publisher& publisher_;
};

}  // namespace naru::broker
