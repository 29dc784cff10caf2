// broker/shard/bridge_calls.hpp
//
// What a shard does for this node's bridges besides MQTT: it hands their commands to local clients,
// and stores and requeues their dead letters.
//
// A command goes to the client with its device's id. With `commands false`, its topic is an
// ordinary one, and every connected subscriber gets it.
//
// No IO. Called on the shard. Commands need a single node, where a client is on its lane's shard.
#pragma once

#include "broker/bridge/bridge_requests.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

// Returns zeros if the client has no session. REQUIRES: this shard has the client's lane.
QueuePlace find_queue_place(ShardCore& core, BytesView client_id);
// Adds the clients of this shard.
void survey_clients(ShardCore& core, const ClientQuery& query, ClientSurvey& survey);
// Call before hand_over(). `on_reply` gets each reply that a client of this shard publishes.
void watch_replies(ShardCore& core, const CommandHandover& command,
                   const std::function<void(Bytes payload)>& on_reply);
// Each client that gets the command holds a copy of `done` until it has called it.
void hand_over(ShardCore& core, const CommandHandover& command,
               const std::function<void(bool is_acknowledged)>& done);

void store_bridge_letter(ShardCore& core, BytesView client_id, const Undeliverable& letter,
                         std::uint64_t request);
// Serves an append to bridge_stream.
void requeue_for_bridge(ShardCore& core, hop::StreamAppend& append);

}  // namespace naru::broker
