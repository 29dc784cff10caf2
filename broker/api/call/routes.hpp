// broker/api/call/routes.hpp
//
// One function for each line of the contract (deploy/guide/api.md), one file for each noun.
//
// Edge: coroutines on shard 0. What they answer is finished when they return; a Call is theirs.
#pragma once

#include "broker/net/http/reply.hpp"

namespace naru::broker {

using Answer = awaitable<HttpResponse>;

// status.cpp
Answer get_status(Call call);

// metrics_route.cpp
Answer get_metrics(Call call);
Answer get_history(Call call);

// health.cpp
Answer get_live(Call call);
Answer get_ready(Call call);

// nodes.cpp
Answer list_nodes(Call call);
Answer list_lanes(Call call);

Answer found_cluster(Call call);
Answer upgrade_cluster(Call call);

// removals.cpp
Answer forget_node(Call call);
Answer retire_node(Call call);
Answer list_lost_lanes(Call call);
Answer restart_lost_lanes(Call call);

// moves.cpp
Answer move_lanes(Call call);
Answer get_moves(Call call);
Answer get_drain(Call call);
Answer begin_drain(Call call);
Answer end_drain(Call call);

// wanted.cpp
Answer list_routes(Call call);

// clients.cpp
// In a query between nodes: of a client that is connected there, whoever is home to its lane.
inline constexpr BytesView of_guest = "guest";
Answer list_clients(Call call);
Answer get_client(Call call);
Answer kick_client(Call call);
Answer end_session(Call call);
Answer list_subscriptions(Call call);

// retained.cpp
Answer list_retained(Call call);
Answer clear_retained(Call call);

// store.cpp
Answer get_store(Call call);
Answer post_backup(Call call);
Answer answer_backup_peer(Call call);

// commands.cpp
// Moves an Idempotency-Key into the body, since no header reaches another node.
std::optional<HttpResponse> use_idempotency_key(HttpRequest& request);
// The same, and checks `wait`.
std::optional<HttpResponse> prepare_command(HttpRequest& request);
Answer post_command(Call call);
// Replaces the command in the response by its state when it has ended, or when `wait` has passed.
Answer await_final_state(Call call, HttpResponse accepted);
Answer list_commands(Call call);
Answer get_command(Call call);
Answer cancel_command(Call call);

// sent_commands.cpp
Answer list_sender_commands(Call call);
Answer cancel_sender_commands(Call call);

// held_commands.cpp
Answer list_held_commands(Call call);
Answer release_held_commands(Call call);
Answer cancel_held_commands(Call call);

// devices.cpp
Answer list_devices(Call call);
Answer add_name_warnings(Call call, HttpResponse page);
Answer list_positions(Call call);
Answer get_device(Call call);
Answer get_state(Call call);
Answer patch_state(Call call);
Answer delete_state(Call call);

// tags.cpp
Answer get_tags(Call call);
Answer change_tags(Call call);
Answer import_tags(Call call);

// device_history.cpp
Answer get_device_history(Call call);
Answer get_device_track(Call call);
Answer list_device_events(Call call);
Answer list_device_trips(Call call);

// erasure.cpp
std::optional<HttpResponse> check_erasure(HttpRequest& request);
Answer erase_device(Call call);
Answer answer_erasure_peer(Call call);

// alert_definitions.cpp
Answer list_alert_definitions(Call call);
Answer list_zone_shapes(Call call);

// open_alerts.cpp
std::optional<HttpResponse> scope_open_alerts(HttpRequest& request);
Answer list_open_alerts(Call call);
Json merge_open_alerts(const std::vector<Json>& parts, const Query& query);
std::optional<HttpResponse> name_acknowledger(HttpRequest& request);
Answer acknowledge_alert(Call call);

// alert_trial.cpp
Answer try_alert(Call call);

// shadows.cpp
Answer get_shadow(Call call);
Answer update_shadow(Call call);
Answer delete_shadow(Call call);
Answer list_shadows(Call call);
Answer answer_fleet_peer(Call call);

// campaigns.cpp
Answer post_campaign(Call call);
Answer list_campaigns(Call call);
Answer get_campaign(Call call);
Answer cancel_campaign(Call call);
Answer list_campaign_results(Call call);

// sink_options_route.cpp
Answer get_sink_options(Call call);

// definitions.cpp
Answer list_definitions(Call call);
Answer get_definition(Call call);
Answer put_definition(Call call);
Answer delete_definition(Call call);
Answer clear_deleted_stream(Call call, HttpResponse deleted);

// streams.cpp
Answer list_streams(Call call);
Answer list_stream_lanes(Call call);
Answer read_records(Call call);
Answer clear_stream(Call call);
Answer put_consumer(Call call);
Answer forget_consumer(Call call);
Answer list_consumers(Call call);

// rules.cpp
Answer list_rules(Call call);
Answer enable_rule(Call call);
Answer disable_rule(Call call);
// Takes over what other nodes have been told of rules while this one could not be reached.
awaitable<void> follow_rules(Control* control);
Answer redrive_letters(Call call);
inline constexpr BytesView redriver = "redrive";  // The consumer that remembers how far it is.

// sinks.cpp
Answer list_sinks(Call call);
Answer test_sink(Call call);
Answer pause_sink(Call call);
Answer resume_sink(Call call);
Answer store_sink_pause(Call call);
Answer rewind_sink(Call call);  // sink_rewind.cpp

// record_set.cpp
BytesView key_of_record_set(const HttpRequest& request);
Answer list_records(Call call);
Answer get_record(Call call);
Answer put_record(Call call);
Answer delete_record(Call call);
Answer list_record_changes(Call call);
Answer refresh_records(Call call);

// tokens.cpp
Answer list_tokens(Call call);
Answer create_token(Call call);
Answer revoke_token(Call call);
Answer get_identity(Call call);

// device_ca.cpp
Answer list_certificates(Call call);
Answer issue_certificate(Call call);
Answer revoke_certificates(Call call);
Answer create_enrollment_token(Call call);
Answer remove_identity(Call call);
Answer list_templates(Call call);
Answer put_template(Call call);
Answer delete_template(Call call);
Answer enroll_device(Call call);

// topics.cpp
Answer watch_topics(Call call);

// rule_sample.cpp
Answer test_rule(Call call);

// publish.cpp
Answer post_publish(Call call);

// openapi.cpp
Answer get_openapi(Call call);

// configuration.cpp
Answer reload_configuration(Call call);

}  // namespace naru::broker
