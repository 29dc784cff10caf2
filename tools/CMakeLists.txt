find_package(CLI11 REQUIRED)

# Read by a fuzz target alone, too.
naru_library(naru_mosquitto
  SOURCES naru/import/mosquitto_db.cpp
  DEPENDS naru_mqtt)

# The parts that unit tests reach: nothing of the command line, no connection.
naru_library(naru_tools EDGE TOGETHER
  SOURCES
    naru/cli/absence.cpp
    naru/cli/argument_checks.cpp
    naru/fleet/car_reports.cpp
    naru/fleet/command_answers.cpp
    naru/config/config_values.cpp
    naru/bench/delivery_checker.cpp
    naru/cli/file_argument.cpp
    naru/client/latency_histogram.cpp
    naru/cli/message_text.cpp
    naru/import/mosquitto_queue.cpp
    naru/import/mosquitto_rows.cpp
    naru/client/mqtt_client_core.cpp
    naru/admin/lane_choice.cpp
    naru/admin/nodes_text.cpp
    naru/cli/output.cpp
    naru/admin/password_lines.cpp
    naru/store/readable_rows.cpp
    naru/fleet/recording.cpp
    naru/config/rule_trial.cpp
    naru/client/server_address.cpp
    naru/fleet/signal_source.cpp
    naru/store/store_check.cpp
    naru/store/store_dump.cpp
    naru/store/store_row.cpp
    naru/cli/time_argument.cpp
  DEPENDS naru_mosquitto naru_session naru_app nlohmann_json::nlohmann_json
  EXTERNAL OpenSSL::SSL
  PARSE ${PARSED_ONCE} <nlohmann/json.hpp>)
# Json converts only where the code says so; a Result of it would be ambiguous otherwise.
target_compile_definitions(naru_tools PUBLIC JSON_USE_IMPLICIT_CONVERSIONS=0)

# The commands, and what connects for them.
naru_library(naru_commands EDGE TOGETHER
  SOURCES
    naru/bench/bench_clients.cpp
    naru/bench/bench_command.cpp
    naru/bench/bench_filters.cpp
    naru/bench/bench_plan.cpp
    naru/bench/bench_run.cpp
    naru/bench/bench_scenarios.cpp
    naru/client/client_loop.cpp
    naru/admin/clients_command.cpp
    naru/admin/completion_command.cpp
    naru/config/config_command.cpp
    naru/client/connection.cpp
    naru/client/connection_options.cpp
    naru/cli/control_client.cpp
    naru/admin/device_command.cpp
    naru/admin/drill_command.cpp
    naru/fleet/fleet_command.cpp
    naru/admin/health_command.cpp
    naru/import/import_command.cpp
    naru/admin/drain_command.cpp
    naru/admin/lane_moves_command.cpp
    naru/admin/lanes_command.cpp
    naru/admin/cluster_command.cpp
    naru/admin/routes_command.cpp
    naru/import/mosquitto_import.cpp
    naru/admin/nodes_command.cpp
    naru/client/open_limits.cpp
    naru/cli/pages.cpp
    naru/admin/passwd_command.cpp
    naru/bench/process_usage.cpp
    naru/client/pub_command.cpp
    naru/admin/retained_command.cpp
    naru/config/rule_command.cpp
    naru/admin/sinks_command.cpp
    naru/admin/status_command.cpp
    naru/store/store_command.cpp
    naru/admin/stream_command.cpp
    naru/client/sub_command.cpp
    naru/client/tls_client.cpp
    naru/fleet/vehicle.cpp
  DEPENDS naru_tools
  EXTERNAL CLI11::CLI11 CURL::libcurl OpenSSL::SSL
  PARSE ${PARSED_ONCE} <CLI/CLI.hpp> <nlohmann/json.hpp>)

add_executable(naru naru/main.cpp)
target_compile_definitions(naru PRIVATE NARU_VERSION="${PROJECT_VERSION}")
target_link_libraries(naru PRIVATE naru_commands CLI11::CLI11)
target_precompile_headers(naru REUSE_FROM naru_commands)
