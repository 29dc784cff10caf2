if(CMAKE_SIZEOF_VOID_P EQUAL 4)
  add_compile_options(-Wno-conversion)  # What tests count in 64 bits and index with is small.
endif()

# Every *_test.cpp beside what it tests, in one program.
file(GLOB_RECURSE UNIT_SOURCES CONFIGURE_DEPENDS *_test.cpp)
add_executable(naru_sim sim/sim_main.cpp)
target_link_libraries(naru_sim PRIVATE naru_simulation)
add_test(NAME sim COMMAND naru_sim --seeds 2)

add_executable(naru_unit catch_main.cpp support/golden.cpp ${UNIT_SOURCES})
compile_together(naru_unit)  # So each of them has a namespace of its own.
target_link_libraries(naru_unit PRIVATE naru_simulation naru_wire naru_app naru_power_loss
                                        naru_tools Catch2::Catch2)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # g++ 12 and std::string, once more.
  target_compile_options(naru_unit PRIVATE -Wno-array-bounds -Wno-stringop-overread)
endif()
target_precompile_headers(naru_unit PRIVATE ${PARSED_ONCE} <catch2/catch.hpp>)
target_compile_options(naru_unit PRIVATE -Og)  # A check runs once; to make it fast takes longer.
target_compile_definitions(naru_unit PRIVATE CATCH_CONFIG_FAST_COMPILE)  # No try around each check.
set_source_files_properties(catch_main.cpp PROPERTIES SKIP_PRECOMPILE_HEADERS ON
                            SKIP_UNITY_BUILD_INCLUSION ON)
set(GOLDEN_FOLDER ${CMAKE_CURRENT_SOURCE_DIR}/storage/tables)
set_source_files_properties(storage/tables/golden_test.cpp PROPERTIES COMPILE_DEFINITIONS
  "NARU_GOLDEN_FILE=\"${GOLDEN_FOLDER}/golden.txt\";\
NARU_SCHEMA_HEADER=\"${PROJECT_SOURCE_DIR}/storage/tables/schema.hpp\"")
set_source_files_properties(broker/session/hop/hop_golden_test.cpp PROPERTIES COMPILE_DEFINITIONS
  NARU_HOP_GOLDEN_FILE="${CMAKE_CURRENT_SOURCE_DIR}/broker/session/hop/hop_golden.txt")
set_source_files_properties(cluster/wire/link_frame_test.cpp PROPERTIES COMPILE_DEFINITIONS
  NARU_LINK_GOLDEN_FILE="${CMAKE_CURRENT_SOURCE_DIR}/cluster/wire/link_golden.txt")
set_source_files_properties(broker/api/metrics/metrics_test.cpp PROPERTIES COMPILE_DEFINITIONS
  NARU_METRICS_PAGE="${PROJECT_SOURCE_DIR}/deploy/guide/metrics.md")
set_source_files_properties(broker/config/reference_test.cpp PROPERTIES COMPILE_DEFINITIONS
  NARU_CONFIGURATION_PAGE="${PROJECT_SOURCE_DIR}/deploy/guide/configuration.md")
add_test(NAME unit COMMAND naru_unit)
add_test(NAME tidy COMMAND ${PROJECT_SOURCE_DIR}/tools/tidy --root ${PROJECT_SOURCE_DIR})
add_test(NAME tidy_test COMMAND python3 ${PROJECT_SOURCE_DIR}/test/tidy_test.py)

# What has threads, small enough to be built with ThreadSanitizer in a minute.
add_executable(naru_unit_tsan EXCLUDE_FROM_ALL catch_main.cpp broker/net/shard/mailbox_test.cpp
                                               broker/net/shard/shared_routes_test.cpp
                                               storage/kv/committer_test.cpp)
target_link_libraries(naru_unit_tsan PRIVATE naru_net Catch2::Catch2)

# Clients, crashes and checkers around a real narud.
file(GLOB KILL_LOOP_SOURCES CONFIGURE_DEPENDS crash/kill_loop*.cpp)
add_executable(naru_kill_loop ${KILL_LOOP_SOURCES})
target_link_libraries(naru_kill_loop PRIVATE naru_test_support)
target_precompile_headers(naru_kill_loop REUSE_FROM naru_kv)
add_executable(narud_power_loss crash/narud_power_loss.cpp)
target_link_libraries(narud_power_loss PRIVATE naru_app naru_power_loss)

# A client of the paho C library for test/system.
add_executable(paho_c_client system/interop/paho_c_client.cpp)
target_link_libraries(paho_c_client PRIVATE ${PAHO_C_LIBRARY})

# What one step costs inside the cores.
add_executable(naru_core_bench bench/core_bench.cpp)
target_link_libraries(naru_core_bench PRIVATE naru_session naru_rocks benchmark::benchmark)

add_executable(naru_rule_bench bench/rule_bench.cpp)
target_link_libraries(naru_rule_bench PRIVATE naru_stream benchmark::benchmark)

# How fast the store alone takes what a stream takes.
add_executable(naru_stream_store bench/stream_store.cpp)
target_link_libraries(naru_stream_store PRIVATE naru_session naru_rocks)

# One libFuzzer target for each *_fuzz.cpp.
if(NARU_FUZZ)
  file(GLOB FUZZ_SOURCES CONFIGURE_DEPENDS fuzz/*_fuzz.cpp)
  add_custom_target(naru_fuzz)
  foreach(source IN LISTS FUZZ_SOURCES)
    get_filename_component(name ${source} NAME_WE)
    add_executable(${name} EXCLUDE_FROM_ALL ${source})
    target_link_libraries(${name} PRIVATE naru_auth naru_links naru_mosquitto naru_stream
                                          naru_tables naru_transport -fsanitize=fuzzer)
    add_dependencies(naru_fuzz ${name})
  endforeach()
  # Hops, without the rest of naru_session.
  target_sources(record_fuzz PRIVATE ../broker/session/hop/hop.cpp)
  target_sources(mail_fuzz PRIVATE ../broker/session/hop/hop.cpp ../broker/session/hop/node_mail.cpp)
  target_link_libraries(mail_fuzz PRIVATE naru_lanes naru_routing)
  target_sources(http_fuzz PRIVATE ../broker/api/query/command_request.cpp ../broker/http/json_text.cpp
                                   ../broker/api/query/stream_cursor.cpp ../broker/http/target.cpp)
  target_link_libraries(http_fuzz PRIVATE naru_command)
  target_link_libraries(config_fuzz PRIVATE naru_config)
endif()
