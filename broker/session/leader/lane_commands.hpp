// broker/session/leader/lane_commands.hpp
//
// LaneCommands carries commands: from the API into the ledger and to the device, and the device's
// word back. A command for a lasting session is a place in its queue, which drives its states; to a
// clean one the ledger offers it.
//
// Sans-IO. Lives on one shard. Owned by LaneParts.
// Bounded by: what the ledger keeps of each device, and what the disk has room for.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "broker/session/leader/command_delays.hpp"
#include "broker/session/leader/command_holds.hpp"
#include "broker/session/leader/command_quota.hpp"
#include "broker/session/leader/command_results.hpp"
#include "broker/session/leader/command_senders.hpp"
#include "broker/session/leader/lane_context.hpp"
#include "broker/session/leader/lane_guards.hpp"
#include "broker/session/leader/presence.hpp"
#include "broker/session/leader/sender_reports.hpp"
#include "broker/session/leader/unheard_devices.hpp"
#include "broker/session/publish/publisher.hpp"

namespace naru::broker {

struct LaneParts;

class LaneCommands {
 public:
  // Each report of progress is a step, which wakes long polls. Further ones replace the last.
  static constexpr std::size_t progress_steps_max = 1'000;

  LaneCommands(LaneContext& context, LaneParts& parts, Publisher& publisher);

  LaneGuards& guards() { return guards_; }
  CommandDelays& delays() { return delays_; }
  CommandHolds& holds() { return holds_; }
  const CommandResults& results() const { return results_; }
  CommandSenders& senders() { return senders_; }
  UnheardDevices& unheard() { return unheard_; }
  // The wall clock is right. Expires the commands of earlier runs by it, and releases the others.
  void trust_clock();
  // Releases or cancels the held commands, and returns their number. A release trusts the clock.
  std::size_t decide_held(bool releases);
  void on_hold_erased(LaneState& lane, BytesView name);
  // Pauses or resumes an open command, in a unit of its own.
  void set_paused(LaneState& lane, const storage::CommandRow& row, bool is_paused);
  void on_pause_changed(LaneState& lane, BytesView name);

  // For the API; `request` is answered when it is on disk.
  bool submit(const NewCommand& command, std::uint64_t request);  // False if it was not created.
  bool cancel(BytesView device, BytesView id, std::uint64_t request);  // False: it is too late.

  // An MQTT client has repeated its command. Reports the state again, and gives the result to the
  // new Response Topic. Returns false, and does nothing, if the command is not that client's.
  bool report_again(const NewCommand& command, std::uint64_t request);
  // Returns false if the command's MQTT sender lacks a grant on this node.
  bool is_granted(const NewCommand& command) const;
  // Returns true if the command's sender may send only some command names.
  bool has_name_limit(const LaneState& lane, const CommandRow& row) const;

  // Returns nothing if the ledger has room for the command. A repeat always has room.
  std::optional<QuotaRefusal> check_room(const NewCommand& command);
  // Returns why the ledger has no room for the result, or an empty string.
  Bytes check_room(LaneState& lane, BytesView device, BytesView id, BytesView result);

  void on(const hop::CommandOffer& offer);
  void on(const hop::CommandAcked& acked);
  void on(hop::CommandReply& reply);
  void on(const hop::UnreadableReply& reply);
  // Returns why the last reply could not be read, or an empty string. Only this leader knows it.
  BytesView reply_fault(const storage::CommandRow& row) const;
  // Returns the message that a device gets.
  storage::MessageRef message_of(const verdict::Send& send);
  // The same for the copy in a session's queue, whose signature may be of an earlier key.
  storage::MessageRef message_of(const verdict::Send& send, const storage::MessageRef& queued);
  // The queue has sent it, or its device has it.
  void step(LaneState& lane, BytesView device, BytesView id, storage::CommandState state,
            bool urgent);
  // Expires an open command or offers it again.
  void due(LaneState& lane, BytesView name);
  // Adds the step that CommandDelays asks for.
  void report_undelivered(LaneState& lane, BytesView name);
  // Erases the device's ended commands whose retention is over.
  void erase_ended(LaneState& lane, BytesView device);
  void committed(LaneState& lane, const storage::CommandRow& row);
  // Its record was not written: tried again by retry().
  void failed(LaneState& lane, const storage::CommandRow& row);
  // Call regularly. It also follows the senders' tokens, and the devices that were unheard.
  void retry();
  // Those that wait in the ledger alone enter the session, where it has subscribed to them.
  void queue_all(LaneState& lane, BytesView device);
  bool is_ending(LaneState& lane, const storage::CommandRow& row);  // Or has ended.
  void restart(LaneState& lane);  // For those that the last run or leader has left.
  // Ends the holds that trust_clock() has skipped while the lane was closed.
  void reopen(LaneState& lane);
  // The result borrows both arguments.
  CommandFacts facts_of(LaneState& lane, const storage::CommandRow& row) const;
  // Returns the gate's verdict on the command as it will be when its records are committed.
  CommandVerdict decide(LaneState& lane, const storage::CommandRow& row,
                        CommandPurpose purpose) const;
  // Returns the same verdict, after applying it: a failed guard rejects the command, and a command
  // that waits for its guard, its sender or an unheard device is released when those change.
  CommandVerdict pass_gate(LaneState& lane, const storage::CommandRow& row, CommandPurpose purpose);
  // Removes the command from the queue that its row names, and stores the row in a unit of its own.
  // The command then waits in the ledger alone.
  void take_from_queue(LaneState& lane, storage::CommandRow row);
  // Ends an open command without the step `delivered`, in a unit of its own.
  void stop(LaneState& lane, const storage::CommandRow& row, storage::CommandState state,
            BytesView reason, const CommandGuard* failed_guard = nullptr);
  // Call when there is a new way to the device.
  void follow_open(LaneState& lane, BytesView device);
  // Call when a change of the state is committed. Delivers the held commands whose guards hold.
  void on_state(LaneState& lane, BytesView device);
  // Returns true while a record of one of the device's commands is uncommitted.
  bool is_writing(BytesView device) const;
  // Erases an ended command with its guard, its hold and its sender.
  void erase(LaneState& lane, const storage::CommandRow& row, UnitDraft& unit);
  // Keeps an ended command for command_retention from now at least, in a unit of its own.
  void keep(LaneState& lane, const storage::CommandRow& row);
  // Removes the values from the result, without a step or a notification.
  // REQUIRES: no record of the command is uncommitted.
  void erase_result(LaneState& lane, const storage::CommandRow& row, UnitDraft& unit);
  // Returns the command with the changes that are not committed yet, or null.
  const storage::CommandRow* latest(const LaneState& lane, BytesView device, BytesView id) const;
  // Returns false if the command cannot take this state. With `counts_repeats`, the open state that
  // it already has is a further step, even if the result is the same.
  bool append_step(LaneState& lane, BytesView device, BytesView id, storage::CommandState state,
                   BytesView result, UnitDraft& unit, bool counts_repeats = false);
  // Submits the unit of a message that can hold a result, and acknowledges the message after it. A
  // repeated result leaves the unit empty, and then fails if the write of the first one fails.
  void finish_report(BytesView device, const ReplyTo& reply, UnitDraft& unit);
  // A withdrawal is final, but can come too late for a command that was sent. Records the device's
  // reply as the result of such a command, with a step that repeats the command's state. Does
  // nothing for any other command, for a repeat, or for progress after a later state.
  void note_late_result(LaneState& lane, const storage::CommandRow& row,
                        storage::CommandState state, BytesView result, UnitDraft& unit);

 private:
  Bytes body_of(const storage::CommandRow& row) const;
  storage::MessageRef make_message(const storage::CommandRow& row);
  // What follows from a command as it is now.
  void follow(LaneState& lane, const storage::CommandRow& row);
  // Applies the wall clock and the holds to a command that this leader has found in the ledger.
  void review(LaneState& lane, const storage::CommandRow& row);
  void resume(LaneState& lane, const storage::CommandRow& row);  // The same, when a hold has ended.
  // Keeps the order of each device's commands.
  void resume_where(LaneState& lane, const std::function<bool(const CommandRow&)>& is_due);
  // Adds the step to the row, and its event to the unit. `new_sender` is set for a new command.
  // For `delay`, see command_event().
  void add_step(LaneState& lane, storage::CommandRow& row, storage::CommandState state,
                UnitDraft& unit, const CommandSender* new_sender = nullptr,
                CommandReason delay = CommandReason::none);
  // Ends the commands of limited tokens that have ended, and delivers those that were deferred.
  void follow_senders();
  void release_heard();
  // Delivers a command that was deferred, unless it must wait again.
  void release(LaneState& lane, const storage::CommandRow& row);
  void put(LaneState& lane, storage::CommandRow row, UnitDraft& unit, storage::MessageRef message);
  // Stores a changed result. The device protocols are not notified.
  void put_unannounced(LaneState& lane, storage::CommandRow row, UnitDraft& unit);
  void supersede(LaneState& lane, const storage::CommandRow& by, UnitDraft& unit);
  Ledger::Usage usage_of(const LaneState& lane, BytesView device) const;
  // Returns false if the settled record came from put_unannounced().
  bool forget_latest(const storage::CommandRow& row);
  // Gives the row a place in its device's session and returns its message, if that has subscribed.
  storage::MessageRef reserve_in_session(LaneState& lane, storage::CommandRow& row);
  void queue(LaneState& lane, const storage::CommandRow& row);
  // Sends the command to its device's gateway or clean session, unless its state is after `last`.
  void offer_to_device(LaneState& lane, const storage::CommandRow& row, storage::CommandState last);
  void offer(LaneState& lane, const storage::CommandRow& row, ConnectionId connection);
  void retry_one(const FailedCommand& failed);
  // Returns the session whose queue has the command, or null.
  static Session* session_of(LaneState& lane, const storage::CommandRow& row);
  void withdraw(LaneState& lane, Session& session, const storage::CommandRow& row);
  // Returns the newest uncommitted unit with a command of the device, or null.
  PendingUnit* pending_step(BytesView device);

  LaneContext& context_;
  LaneParts& parts_;
  Publisher& publisher_;
  LaneGuards guards_;
  CommandHolds holds_;
  CommandResults results_;
  CommandSenders senders_;
  SenderReports reports_;
  UnheardDevices unheard_;
  CommandDelays delays_;
  // With a record on its way, as they will be: by device, zero, id.
  LaneLocal<std::map<Bytes, LatestCommand, std::less<>>> latest_{context_.leading};
  LaneLocal<std::map<Bytes, Bytes>> reply_faults_{context_.leading};  // By the same name.
  std::vector<FailedCommand> failed_;
};

}  // namespace naru::broker
