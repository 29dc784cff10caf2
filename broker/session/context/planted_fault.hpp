// broker/session/context/planted_fault.hpp
//
// PlantedFault names a fault that a test build has on purpose, so that the tests which are to find
// such faults can be seen to find them. narud has none; each is asked for in exactly one place.
//
// Sans-IO. A constant of the shard's settings.
#pragma once

#include <cstdint>

namespace naru::broker {

enum class PlantedFault : std::uint8_t {
  none,
  ack_before_commit,   // Who waits for a commit is told before it is tried.
  forget_dedup,        // A QoS 2 publish that is taken up again after a crash counts twice.
  reuse_packet_id,     // A queue number, and so its packet id, is given out while it is in use.
  clear_before_write,  // A QoS 2 publish leaves its sender's lane before it is in its targets'.
  forget_given_back,   // What a member of a group leaves goes to no other one.
  lend_twice,          // A group gives a message to one member, and to the next as well.

  // Of commands.
  ignore_guard_age,     // A guard holds on values of any age.
  ignore_hold,          // A command is delivered although a restore or a wrong clock holds it.
  keep_ended_queued,    // A cancelled command stays in its session's queue as an ordinary message.
  copy_without_guard,   // A gateway gets a command whose guard fails.
  job_without_guard,    // A job is handed out although its guard fails.
  ignore_late_reply,    // A device's final reply does not replace `expired`.
  keep_ended_commands,  // The ledger keeps a command beyond its retention.
  hold_finished_work,   // Ended commands stay in memory.

  hide_late_result,        // A reply to a cancelled or superseded command adds no event.
  command_unheard_device,  // An MQTT 3 device gets a command while its reports are withheld.
  forget_refusals,         // After a restart, a guard does not know that reports were refused.

  // Of sinks.
  hide_sink_stall,         // A stalled sink reports that it delivers.
  skip_sink_backlog,       // A sink that starts continues at the end of each lane.
  ignore_target_position,  // An exactly-once sink resends what its target says that it has.
  skip_writer_fence,       // A new leader's sink does not ask what the former writer has sent.

  // Of retention and erasure.
  halve_retention,     // Records are deleted at half of their retention.
  estimate_sizes,      // The size limit counts an estimate for each record.
  spare_late_uploads,  // An erasure of a range omits the records that were received after it.
  keep_erased_state,   // An erasure of a range leaves its values in the device's state.
  // Of a start.
  reuse_lost_offsets,  // A restored store continues with its own stream offsets and sequences.
  trust_slow_clock,    // A start does not doubt a clock that is behind the last run.

  // Of a node in a cluster.
  ack_spooled_early,      // A publish for a node that is away is acknowledged before it is on disk.
  overtake_spooled,       // What is new for such a node does not wait behind what it is owed.
  drop_unanswered,        // What it was sent then and has not stored is not kept for it.
  forget_under_way,       // What was on its way to a node that is lost counts as stored there.
  ignore_other_nodes,     // A publish does not wait for what other nodes are to store.
  skip_barrier,           // SUBACK does not wait until other nodes know of the filter.
  keep_older_connection,  // Who takes over a client id leaves the older connection as it is.
  end_by_name,            // A goodbye ends whatever connection its client id has by now.
  keep_lost_clients,     // Who was connected on a lost node stays so, and keeps its id from others.
  last_heard_wins,       // Of two retained messages the one heard last, not the newest, stays.
  forget_clears,         // Nobody remembers that a retained message was cleared.
  fire_called_off_will,  // A will is published although its client said goodbye.

  hide_missed,  // A node that was unreachable gets no report of what its clean sessions missed.
  // Of firmware and rollouts.
  install_unchecked,   // A device may install without a further check of the gate.
  skip_stages,         // A device counts as healthy as soon as it has a rollout's command.
  repeat_undelivered,  // A command that is not arriving is reported again and again.
  // Of PeerCore and its parts.
  forget_lost_lanes,  // What the lanes of a lost node want is forgotten with it.
  reorder_news,       // News of routes reach other nodes in another order.
  keep_unwanted,      // Nobody tells other nodes that a filter is wanted no more.
  publish_unasked,    // A publish is taken though it is not known what every node wants.
  ignore_peer_lease,  // A node that membership calls dead is dropped while it holds a lease.
  // Of a replicated cluster.
  drop_requests,          // A new leader is not sent the requests that the old one left unanswered.
  ack_before_majority,    // A lane answers a publish as soon as it has proposed its records.
  resend_unmarked,        // A publish that is sent to a new leader does not say that it may repeat.
  resend_reversed,        // Publishes reach a new leader in another order.
  forget_arrivals,        // A new leader does not know which publishes its predecessor committed.
  serve_before_applied,   // A new leader serves before it has applied its predecessor's entries.
  skip_snapshot_streams,  // A snapshot lacks the lane's stream records.
  // Of membership, half-failures and clocks.
  replace_by_address,  // Any node replaces the unreachable member whose address it has.
  remove_unchecked,    // A member is removed although a lane needs its vote.
  ignore_cut_link,     // Both ends of a broken link keep their lanes and clients.
  lead_without_space,  // A node whose disk is nearly full keeps its lanes.
  trust_own_clock,     // A member uses its own wall clock, whatever the others show.
  forget_downtime,     // A member's store time omits an absence during which the cluster ran.
};

}  // namespace naru::broker
