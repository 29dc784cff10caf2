if(CMAKE_SIZEOF_VOID_P EQUAL 4)
  add_compile_options(-Wno-conversion)  # What tests count in 64 bits and index with is small.
endif()

# A fleet for weeks, with the real routes of the API.
file(GLOB FLEET_SOURCES CONFIGURE_DEPENDS sim/fleet/*.cpp)
add_library(naru_fleet_simulation STATIC ${FLEET_SOURCES})
target_link_libraries(naru_fleet_simulation PUBLIC naru_simulation broker_api
                      broker_shard_retention)
precompiled_header(fleet ${ASIO_HEADERS} <nlohmann/json.hpp> <broker/shard/shard_core.hpp>)
compile_cold(naru_fleet_simulation fleet)
compile_together(naru_fleet_simulation)
set_target_properties(naru_fleet_simulation PROPERTIES UNITY_BUILD_BATCH_SIZE 12)
limit_memory(naru_fleet_simulation)

add_executable(naru_sim sim/sim_main.cpp)
target_link_libraries(naru_sim PRIVATE naru_fleet_simulation)
target_precompile_headers(naru_sim REUSE_FROM pch_standard)
add_test(NAME sim COMMAND naru_sim --seeds 2)

# The tests are written for Catch2 2 (Debian 12). support/catch2_v3 adapts Catch2 3 (Debian 13).
if(Catch2_VERSION VERSION_LESS 3)
  add_library(naru_catch STATIC catch_main.cpp)
  target_link_libraries(naru_catch PUBLIC Catch2::Catch2)
  target_compile_options(naru_catch PRIVATE -Og)
  target_compile_definitions(naru_catch PUBLIC CATCH_CONFIG_FAST_COMPILE)  # No try around checks.
else()
  add_library(naru_catch INTERFACE)
  target_link_libraries(naru_catch INTERFACE Catch2::Catch2WithMain)
  target_include_directories(naru_catch INTERFACE support/catch2_v3)
endif()

# Every *_test.cpp beside what it tests, in one program. Each group of folders is one translation
# unit, so each file has a namespace of its own.
file(GLOB_RECURSE UNIT_SOURCES CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_test.cpp)
add_executable(naru_unit support/golden.cpp ${UNIT_SOURCES})
compile_together(naru_unit)
limit_memory(naru_unit)
set_target_properties(naru_unit PROPERTIES UNITY_BUILD_MODE GROUP)
string(JOIN | LARGE_FOLDERS session/leader/lane session/leader session api services app net sink
       fleet config mqtt replication)
foreach(source IN LISTS UNIT_SOURCES)
  string(REGEX MATCH "^(broker/(${LARGE_FOLDERS})|[a-z]+)" group ${source})
  string(REPLACE / _ group ${group})
  set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${group})
endforeach()
target_link_libraries(naru_unit PRIVATE naru_simulation naru_catch broker_app tools_naru_admin
                      tools_naru_bench tools_naru_config tools_naru_fleet tools_naru_import)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # g++ 12 and std::string, once more.
  target_compile_options(naru_unit PRIVATE -Wno-array-bounds -Wno-stringop-overread)
endif()
target_precompile_headers(naru_unit PRIVATE ${STANDARD_HEADERS} <catch2/catch.hpp>)
# A check runs once; to make it fast takes longer.
target_compile_options(naru_unit PRIVATE $<$<NOT:$<CONFIG:Debug>>:-Og>)
# Relative to the top level, where the tests run. Absolute paths would defeat the compiler cache.
target_compile_definitions(naru_unit PRIVATE JSON_USE_IMPLICIT_CONVERSIONS=0
  NARU_GOLDEN_FILE="test/storage/tables/golden.txt"
  NARU_SCHEMA_HEADER="storage/tables/schema.hpp"
  NARU_HOP_GOLDEN_FILE="test/broker/session/hop/hop_golden.txt"
  NARU_LINK_GOLDEN_FILE="test/cluster/wire/link_golden.txt"
  NARU_METRICS_PAGE="deploy/guide/metrics.md"
  NARU_CONFIGURATION_PAGE="deploy/guide/configuration.md")
add_test(NAME unit COMMAND naru_unit WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
add_test(NAME tidy COMMAND ${PROJECT_SOURCE_DIR}/tools/tidy --root ${PROJECT_SOURCE_DIR})
add_test(NAME tidy_test COMMAND python3 ${PROJECT_SOURCE_DIR}/test/tidy_test.py)

# What has threads, small enough to be built with ThreadSanitizer in a minute.
add_executable(naru_unit_tsan EXCLUDE_FROM_ALL broker/shard/loop/mailbox_test.cpp
               broker/shard/loop/shared_routes_test.cpp storage/kv/committer_test.cpp)
target_link_libraries(naru_unit_tsan PRIVATE broker_shard_loop storage_kv_models naru_catch)

add_library(naru_c11_threads OBJECT support/tsan/c11_threads.cpp)
if(NARU_SANITIZE MATCHES thread)
  target_link_libraries(narud PRIVATE naru_c11_threads)
endif()

# Clients, crashes and checkers around a real narud.
file(GLOB KILL_LOOP_SOURCES CONFIGURE_DEPENDS crash/kill_loop*.cpp)
add_executable(naru_kill_loop ${KILL_LOOP_SOURCES})
target_link_libraries(naru_kill_loop PRIVATE naru_test_support)
target_precompile_headers(naru_kill_loop REUSE_FROM pch_standard)
compile_together(naru_kill_loop)
add_executable(narud_power_loss crash/narud_power_loss.cpp)
target_link_libraries(narud_power_loss PRIVATE broker_app naru_test_support)
target_precompile_headers(narud_power_loss REUSE_FROM pch_standard)

# A client of the paho C library for test/system.
if(PAHO_C_LIBRARY)
  add_executable(paho_c_client system/interop/paho_c_client.cpp)
  target_link_libraries(paho_c_client PRIVATE ${PAHO_C_LIBRARY})
endif()

# What one step costs inside the cores.
if(benchmark_FOUND)
  add_executable(naru_core_bench EXCLUDE_FROM_ALL bench/core_bench.cpp)
  target_link_libraries(naru_core_bench PRIVATE broker_shard storage_kv_models
                                                benchmark::benchmark)
  add_executable(naru_rule_bench EXCLUDE_FROM_ALL bench/rule_bench.cpp)
  target_link_libraries(naru_rule_bench PRIVATE broker_rules benchmark::benchmark)
endif()

# How fast the store alone takes what a stream takes.
add_executable(naru_stream_store EXCLUDE_FROM_ALL bench/stream_store.cpp)
target_link_libraries(naru_stream_store PRIVATE broker_shard)

# The cheapest possible MQTT relay, which the benchmarks compare narud with.
add_executable(naru_relay bench/relay.cpp)

# The cars of bench/main_job.py.
add_executable(naru_fleet_load bench/fleet_load.cpp)
target_link_libraries(naru_fleet_load PRIVATE storage_base OpenSSL::SSL)

# The cars of bench/reconnects.py.
add_executable(naru_reconnect_load bench/reconnect_load.cpp)
target_link_libraries(naru_reconnect_load PRIVATE tools_naru_client)

# What bench/counts.py preloads into the nodes.
add_library(naru_call_counter MODULE EXCLUDE_FROM_ALL bench/call_counter.cpp)
set_target_properties(naru_call_counter PROPERTIES PREFIX ""
                      LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})

# One libFuzzer target for each *_fuzz.cpp.
file(GLOB FUZZ_SOURCES CONFIGURE_DEPENDS fuzz/*_fuzz.cpp)
if(NARU_FUZZ)
  add_custom_target(naru_fuzz)
  foreach(source IN LISTS FUZZ_SOURCES)
    get_filename_component(name ${source} NAME_WE)
    add_executable(${name} EXCLUDE_FROM_ALL ${source})
    target_link_libraries(${name} PRIVATE broker_auth broker_sink broker_mqtt_transport
                                          cluster_links -fsanitize=fuzzer)
    add_dependencies(naru_fuzz ${name})
  endforeach()
  target_link_libraries(record_fuzz PRIVATE broker_session_hop broker_stream)
  target_link_libraries(mail_fuzz PRIVATE broker_session_hop)
  target_link_libraries(replication_fuzz PRIVATE broker_replication broker_app_store
                                                 storage_kv_models)
  target_link_libraries(config_fuzz PRIVATE broker_config)
  target_link_libraries(decision_fuzz PRIVATE broker_backup)
  target_link_libraries(join_fuzz PRIVATE broker_config_join)
  target_link_libraries(backup_fuzz PRIVATE broker_backup broker_config_join)
  target_link_libraries(sink_service_fuzz PRIVATE broker_config)
  target_link_libraries(http_fuzz PRIVATE broker_api)
  target_link_libraries(device_state_fuzz PRIVATE broker_fleet_device)
  target_link_libraries(aws_iot_fuzz PRIVATE broker_fleet_aws_iot broker_net_aws broker_net_socket)
  target_link_libraries(provisioning_fuzz PRIVATE broker_api_ca)
  target_link_libraries(chirpstack_fuzz PRIVATE broker_fleet_lorawan)
  target_link_libraries(mapping_fuzz PRIVATE broker_fleet_mapping)
  target_link_libraries(published_command_fuzz PRIVATE broker_api)
  target_link_libraries(zone_fuzz PRIVATE broker_rules_zone)
  target_link_libraries(history_fuzz PRIVATE broker_fleet_distance)
  target_link_libraries(erasure_fuzz PRIVATE broker_fleet_erasure)
  target_link_libraries(saved_file_fuzz PRIVATE broker_fleet_device)
  target_link_libraries(clock_files_fuzz PRIVATE broker_app_store broker_bridge)
  target_sources(description_fuzz PRIVATE ../tools/naru/description/description.cpp)
  target_link_libraries(description_fuzz PRIVATE broker_text_json)
  target_sources(mosquitto_db_fuzz PRIVATE ../tools/naru/import/mosquitto_db.cpp)
else()
  # CI compiles the targets without libFuzzer, so that a changed interface cannot break them unseen.
  add_library(naru_fuzz_objects OBJECT EXCLUDE_FROM_ALL ${FUZZ_SOURCES})
  target_compile_options(naru_fuzz_objects PRIVATE -O0)
endif()
