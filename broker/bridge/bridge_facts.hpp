// broker/bridge/bridge_facts.hpp
//
// BridgeFacts is the status of one bridge. A value; no IO.
#pragma once

#include <string>

#include "broker/bridge/bridge_core.hpp"

namespace naru::broker {

struct BridgeFacts {
  std::string name;
  std::string address;  // In use, or tried last.
  std::string local_client_id;
  bool connected = false;
  bool is_elsewhere = false;              // Another node of the cluster runs it.
  std::string state;                      // "connected", or why it is not.
  BridgeFault fault = BridgeFault::none;  // Changes with `state`.
  RelayCounters counters;

  // Updates `state` and `fault`.
  void apply(const BridgeEvent& event) {
    using enum BridgeEvent::Kind;
    if (event.kind == refused || event.kind == dropped) return;
    fault = event.fault;
    state = event.kind == up ? "connected" : event.kind == idle ? "idle" : event.text;
  }
};

}  // namespace naru::broker
