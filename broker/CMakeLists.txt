naru_library(naru_mqtt
  SOURCES
    mqtt/bridge_path.cpp
    mqtt/decode_connect.cpp
    mqtt/decode_error.cpp
    mqtt/decoder.cpp
    mqtt/encode_connect.cpp
    mqtt/encoder.cpp
    mqtt/filters.cpp
    mqtt/properties.cpp
    mqtt/reason_text.cpp
    mqtt/topics.cpp
    mqtt/types.cpp
  DEPENDS naru_base)

naru_library(naru_transport
  SOURCES
    transport/packet_frames.cpp
    transport/proxy_header.cpp
    transport/websocket_frames.cpp
    transport/websocket_upgrade.cpp
  DEPENDS naru_mqtt)

naru_library(naru_routing
  SOURCES
    routing/filter_index.cpp
    routing/filter_shapes.cpp
    routing/filter_table.cpp
    routing/node_routes.cpp
    routing/retained_index.cpp
    routing/route_set.cpp
  DEPENDS naru_mqtt naru_tables)

naru_library(naru_bridge
  SOURCES
    bridge/bridge_core.cpp
    bridge/bridge_hello.cpp
    bridge/relay.cpp
    bridge/topic_rule.cpp
  DEPENDS naru_mqtt)

naru_library(naru_stream
  SOURCES
    stream/age_tally.cpp
    rules/expansion.cpp
    rules/expression.cpp
    rules/expression_parser.cpp
    rules/functions.cpp
    rules/json_scan.cpp
    rules/key_template.cpp
    rules/lookup_table.cpp
    rules/payload_json.cpp
    rules/rule.cpp
    rules/selection.cpp
    connector/sink_core.cpp
    connector/sink_facts.cpp
    connector/sink_feed.cpp
    connector/sink_format.cpp
    connector/sink_marks.cpp
    connector/sink_record.cpp
    connector/source_core.cpp
    connector/source_facts.cpp
    connector/source_record.cpp
    stream/stream_lane.cpp
    rules/stream_note.cpp
    rules/time_text.cpp
    rules/value.cpp
  DEPENDS naru_routing nlohmann_json::nlohmann_json)

naru_library(naru_command
  SOURCES command/ledger.cpp
  DEPENDS naru_routing)

naru_library(naru_acl
  SOURCES
    auth/acl.cpp
    auth/policy_pattern.cpp
    auth/policy_values.cpp
    auth/text_file.cpp
  DEPENDS naru_routing)

naru_library(naru_auth
  SOURCES
    auth/certificate_fields.cpp
    auth/digest.cpp
    auth/password_file.cpp
    auth/password_hash.cpp
    auth/scram.cpp
    auth/token.cpp
    auth/token_check.cpp
    auth/token_keys.cpp
  DEPENDS naru_acl nlohmann_json::nlohmann_json
  EXTERNAL OpenSSL::Crypto)

naru_library(naru_session TOGETHER
  SOURCES
    session/front/answers.cpp
    session/front/broker_topics.cpp
    session/context/connection_change.cpp
    session/front/connection_quota.cpp
    session/front/connection_events.cpp
    session/front/connection_values.cpp
    session/leader/delayed_queue.cpp
    session/front/delayed_topic.cpp
    session/front/denials.cpp
    session/peer/far_hops.cpp
    session/context/filter_list.cpp
    session/context/filter_quota.cpp
    session/context/group_identity.cpp
    session/context/retained_search.cpp
    session/front/front.cpp
    session/front/front_auth.cpp
    session/front/front_cluster.cpp
    session/front/front_connect.cpp
    session/front/front_deliver.cpp
    session/front/front_groups.cpp
    session/front/front_held.cpp
    session/front/front_pressure.cpp
    session/front/front_publish.cpp
    session/front/front_rights.cpp
    session/front/front_subscribe.cpp
    session/front/front_will.cpp
    session/state/group.cpp
    session/hop/hop.cpp
    session/leader/lane_arrivals.cpp
    session/leader/lane_clients.cpp
    session/leader/lane_commands.cpp
    session/leader/lane_context.cpp
    session/leader/lane_delayed.cpp
    session/leader/lane_filters.cpp
    session/leader/lane_group_leaders.cpp
    session/leader/lane_groups.cpp
    session/leader/lane_handover.cpp
    session/leader/lane_inbound.cpp
    session/leader/lane_loading.cpp
    session/leader/lane_origins.cpp
    session/leader/lane_outboxes.cpp
    session/leader/lane_paces.cpp
    session/leader/lane_queues.cpp
    session/leader/lane_retained.cpp
    session/leader/lane_sending.cpp
    session/leader/lane_shard.cpp
    session/state/lane_state.cpp
    session/leader/lane_streams.cpp
    session/leader/lane_units.cpp
    session/hop/live_batch.cpp
    session/hop/node_mail.cpp
    session/peer/peer_states.cpp
    session/front/publish_head.cpp
    session/publish/publisher.cpp
    session/publish/publisher_far.cpp
    session/state/recovery.cpp
    session/front/retained_asker.cpp
    session/context/retained_watch.cpp
    session/publish/rule_engine.cpp
    session/state/session_queue.cpp
    session/shard_core.cpp
    session/context/shard_routes.cpp
    session/leader/spool.cpp
    session/front/throttle.cpp
    session/front/topic_aliases.cpp
    session/front/topic_kind.cpp
  DEPENDS naru_stream naru_command naru_lanes naru_auth)

naru_library(naru_net EDGE
  SOURCES
    net/bridge/bridge_link.cpp
    net/bridge/bridge_stream.cpp
    net/socket/channel.cpp
    net/sink/file/compressed_file.cpp
    net/shard/connection_log.cpp
    net/shard/denial_log.cpp
    net/sink/file/file_target.cpp
    net/http_client/http_caller.cpp
    net/sink/kafka/kafka_client.cpp
    net/sink/kafka/kafka_producing.cpp
    net/sink/kafka/kafka_target.cpp
    net/sink/kafka/kafka_token.cpp
    net/sink/kafka/kafka_transactions.cpp
    net/socket/ready_set.cpp
    net/shard/shard.cpp
    net/shard/shard_channels.cpp
    net/shard/shard_sockets.cpp
    net/sink/sink_link.cpp
    net/sink/kafka/source_link.cpp
    net/tls/tls_client_context.cpp
    net/tls/tls_context.cpp
    net/tls/tls_stream.cpp
    net/tls/tls_terms.cpp
  DEPENDS naru_session naru_bridge naru_transport naru_peers OpenSSL::SSL Threads::Threads
  EXTERNAL CURL::libcurl ZLIB::ZLIB ${RDKAFKA_LIBRARY} ${ZSTD_LIBRARY}
  PARSE ${PARSED_ONCE} <boost/asio/awaitable.hpp> <boost/asio/io_context.hpp>
        <boost/asio/ip/tcp.hpp> <boost/asio/steady_timer.hpp>)

file(GLOB HTTP_SOURCES CONFIGURE_DEPENDS http/*.cpp api/*/*.cpp)
naru_library(naru_http EDGE TOGETHER PARSED_BY naru_net
  SOURCES ${HTTP_SOURCES}
  APART api/v1/api.cpp api/query/counters.cpp http/http_server.cpp api/query/lane_tally.cpp
        api/query/member_facts.cpp api/metrics/metrics.cpp api/metrics/scrape.cpp api/query/stream_reading.cpp
        api/metrics/sys_topics.cpp
  DEPENDS naru_net)

naru_library(naru_config
  SOURCES
    config/access_config.cpp
    config/bridge_options.cpp
    config/cluster_options.cpp
    config/config.cpp
    config/config_default_listener.cpp
    config/config_file.cpp
    config/config_line.cpp
    config/config_notices.cpp
    config/config_sources.cpp
    config/host_port.cpp
    config/kafka_options.cpp
    config/limit_options.cpp
    config/listener_options.cpp
    config/log_config.cpp
    config/profile.cpp
    config/rule_options.cpp
    config/sink_options.cpp
    config/source_options.cpp
  DEPENDS naru_bridge naru_stream naru_kv)

naru_library(naru_backup EDGE
  SOURCES app/store/backup.cpp
  DEPENDS naru_tables naru_rocks nlohmann_json::nlohmann_json)

naru_library(naru_app EDGE TOGETHER PARSED_BY naru_net
  APART app/access/access_caller.cpp app/access/listeners.cpp app/cluster/node_cluster_time.cpp app/node/node_passing.cpp
        app/written_files.cpp
  SOURCES
    app/access/access_caller.cpp
    app/access/admission_queue.cpp
    app/pipeline/bridges.cpp
    app/cluster/cluster_file.cpp
    app/cluster/cluster_finder.cpp
    config/cluster_keys.cpp
    app/cluster/cluster_moves.cpp
    app/code_pages.cpp
    app/command_line.cpp
    app/node/config_check.cpp
    app/access/connection_door.cpp
    app/store/disk_watch.cpp
    app/access/failure_limit.cpp
    app/store/journal_keeper.cpp
    app/cluster/lane_carrier.cpp
    app/access/listeners.cpp
    app/store/memory_watch.cpp
    app/node/node.cpp
    app/node/node_access.cpp
    app/cluster/node_calls.cpp
    app/cluster/node_cluster.cpp
    app/cluster/node_cluster_directory.cpp
    app/cluster/node_cluster_links.cpp
    app/cluster/node_cluster_time.cpp
    app/node/node_passing.cpp
    app/node/node_control.cpp
    app/access/node_gate.cpp
    app/node/node_peers.cpp
    app/node/node_reload.cpp
    app/node/node_services.cpp
    app/store/node_store.cpp
    app/cluster/peer_traffic.cpp
    app/pid_file.cpp
    app/node/pulse.cpp
    app/pipeline/rule_book.cpp
    app/run_narud.cpp
    app/service_socket.cpp
    app/pipeline/sinks.cpp
    app/pipeline/sources.cpp
    app/store/stream_keeper.cpp
    app/written_files.cpp
  DEPENDS naru_config naru_auth naru_http naru_backup naru_rocks
  EXTERNAL CLI11::CLI11)
target_compile_definitions(naru_app PUBLIC NARU_VERSION="${PROJECT_VERSION}")

add_executable(narud app/main.cpp)
target_link_libraries(narud PRIVATE naru_app)
