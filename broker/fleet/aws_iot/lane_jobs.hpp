// broker/fleet/aws_iot/lane_jobs.hpp
//
// LaneJobs serves AWS IoT jobs, and takes the responses to AWS IoT commands. Both are views of the
// ledger, so it keeps no state of its own. A command is a job unless it reaches its device through
// a subscription to commands.
//
// No IO. Used on one shard. Owned by ShardFleet.
#pragma once

#include "broker/fleet/aws_iot/job_documents.hpp"
#include "broker/fleet/lane/device_replies.hpp"
#include "broker/session/leader/lane_context.hpp"
#include "broker/session/topics/aws_topics.hpp"

namespace naru::broker {

class LaneClients;
class LaneCommands;
class LaneOutboxes;
class LaneFirmware;
class Publisher;

class LaneJobs {
 public:
  LaneJobs(LaneContext& context, const LaneClients& clients, LaneCommands& commands,
           LaneOutboxes& outboxes, Publisher& publisher, DeviceReplies& replies,
           LaneFirmware& firmware)
      : context_(context),
        clients_(clients),
        commands_(commands),
        outboxes_(outboxes),
        publisher_(publisher),
        replies_(replies),
        firmware_(firmware) {}

  void on(const hop::StreamAppend& append, const AwsRequest& request);
  // Call after a command's record was applied. Publishes notify and notify-next.
  void on_committed(LaneState& lane, const CommandRow& row);
  // Adds the event of a job that has just ended.
  void add_event(LaneState& lane, const CommandRow& row, UnitDraft& unit);
  // Publishes both again if a job is pending or was withdrawn, but announces no job in progress.
  void repeat_notices(LaneState& lane, BytesView device);
  // Returns the notify-next that repeat_notices() would publish, but as no fetch.
  std::optional<DeviceReplies::Reply> notice_for_followers(LaneState& lane, BytesView device);
  bool is_job(const CommandRow& row) const;

 private:
  using Rows = std::vector<const CommandRow*>;
  // One request, and the members of its response so far.
  struct Exchange {
    LaneState& lane;
    const AwsRequest& request;
    AwsMessage message;
    bool is_repeat = false;  // Set if an earlier leader may have served it.
    UnitDraft& unit;
    JsonObjectWriter response{};
    bool reaches_rule = false;  // Set if a rule reads the response.
  };
  using Outcome = std::optional<ExecutionError>;

  Outcome serve(Exchange& exchange);
  void list(Exchange& exchange);
  void start_next(Exchange& exchange);
  Outcome describe(Exchange& exchange);
  Outcome update(Exchange& exchange);
  Outcome take_command_response(Exchange& exchange);
  Outcome report(Exchange& exchange, CommandState state, BytesView result);

  // Returns false if no program of the device is connected. Only its own client is known here.
  bool may_be_online(BytesView device) const;
  // Returns false unless a message on this topic is likely to reach the device now.
  bool is_listening(LaneState& lane, BytesView device, BytesView topic);
  void notify_list(BytesView device, Rows rows);
  void notify_next(LaneState& lane, BytesView device, const Rows& rows);
  // Returns nothing if the notice must be withheld.
  std::optional<DeviceReplies::Reply> next_notice(LaneState& lane, BytesView device,
                                                  const Rows& rows, bool is_fetch);
  // Returns true if a notify-next is worth repeating. `listed` is the result of pending().
  bool repeats_next(LaneState& lane, BytesView device, const Rows& listed) const;

  // Returns true while a waiting guard hides the job from its device.
  bool is_held(LaneState& lane, const CommandRow& row);
  // Returns the jobs in progress and then the queued ones, each oldest first.
  Rows pending(LaneState& lane, BytesView device);
  // These return null if there is no such job. They reject a job whose guard fails.
  const CommandRow* find_job(const Exchange& exchange);
  // Call before the device gets the document. Returns false if the guard fails. The job becomes
  // `delivered`, so that the reports on it are not checked again, and no subscription brings it.
  bool hand_out(LaneState& lane, const CommandRow& row);
  // Returns nothing if the job is withdrawn, expired or stopped by its guard. Call it after
  // hand_out(), which has checked a job that is `delivered`.
  std::optional<verdict::Send> allow_document(LaneState& lane, const CommandRow& row);
  // Returns the job's document, or an empty string without `send`. A download address is a secret,
  // so a document that a rule reads keeps its placeholders.
  Bytes document_of(const std::optional<verdict::Send>& send, bool reaches_rule);
  const CommandRow* next_job(LaneState& lane, const Rows& rows, bool is_fetch);

  LaneContext& context_;
  const LaneClients& clients_;
  LaneCommands& commands_;
  LaneOutboxes& outboxes_;
  Publisher& publisher_;
  DeviceReplies& replies_;
  LaneFirmware& firmware_;
};

}  // namespace naru::broker
