# The simulator, without what only tests need: `naru drill` starts it on an installed machine.
if(CMAKE_SIZEOF_VOID_P EQUAL 4)
  add_compile_options(-Wno-conversion)  # What tests count in 64 bits and index with is small.
endif()

add_library(naru_test_support STATIC
  ../support/checkers.cpp
  ../support/claims.cpp
  ../support/command_checker.cpp
  ../support/exact_buffer.cpp
  ../support/fault_switch.cpp
  ../support/group_checker.cpp
  ../support/hex.cpp
  ../support/history.cpp
  ../support/manual_clock.cpp
  ../support/model_client.cpp
  ../support/model_client_receiving.cpp
  ../support/retained_checker.cpp
  ../support/summary.cpp
  ../support/will_checker.cpp)
target_link_libraries(naru_test_support PUBLIC broker_shard storage_kv_models)
target_precompile_headers(naru_test_support REUSE_FROM pch_standard)
compile_together(naru_test_support ../support/fault_switch.cpp)

# One node's cores in virtual time, driven from a seed.
add_library(naru_simulation STATIC
  cluster_checks.cpp
  cluster_simulation.cpp
  command_load.cpp
  device_check.cpp
  drill.cpp
  group_load.cpp
  lane_copy.cpp
  lane_load.cpp
  member_sim.cpp
  member_story.cpp
  model_committer.cpp
  node_network.cpp
  operator_faults.cpp
  operator_simulation.cpp
  peer_network.cpp
  replica_checks.cpp
  replica_faults.cpp
  sim_clients.cpp
  sim_device.cpp
  sim_moves.cpp
  sim_network.cpp
  sim_node.cpp
  sim_node_cluster.cpp
  sim_node_start.cpp
  sim_peer_io.cpp
  simulation.cpp
  stream_check.cpp)
target_link_libraries(naru_simulation
  PUBLIC naru_test_support broker_peers broker_start cluster_links cluster_membership)
target_precompile_headers(naru_simulation REUSE_FROM pch_standard)
compile_together(naru_simulation lane_copy.cpp member_story.cpp member_sim.cpp)
set_target_properties(naru_simulation PROPERTIES UNITY_BUILD_BATCH_SIZE 12)
limit_memory(naru_simulation)

add_executable(naru_drill drill_main.cpp)
set_target_properties(naru_drill PROPERTIES OUTPUT_NAME naru-drill)
target_link_libraries(naru_drill PRIVATE naru_simulation)
compile_cold(naru_drill standard)
