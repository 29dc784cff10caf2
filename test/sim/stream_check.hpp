// test/sim/stream_check.hpp
//
// What a rule stores of the simulated crowd's messages, and whether the stream has them at the end.
//
// Sans-IO. Lives on one thread. Bounded by what the stores hold.
#pragma once

#include <string>
#include <vector>

#include "broker/rules/rule.hpp"
#include "storage/kv/kv_store.hpp"
#include "test/support/claims.hpp"

namespace naru::test {

// A third of the messages to "load", by who has published them.
broker::RuleSet telemetry_rules();

// What is wrong with the stream in the stores of all nodes: it has every acknowledged message, QoS
// 2 once, those of a connection in their order, and the sequence of a key has no gap.
std::vector<std::string> check_telemetry(const std::vector<const storage::KvStore*>& stores,
                                         const Timeline& run);

}  // namespace naru::test
