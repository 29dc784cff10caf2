// broker/config/alert_streams.hpp
//
// Names and defines the built-in streams of alerts and trips. Unlike the other built-in streams,
// they also yield their names to definitions of the API, which could use those names earlier.
//
// No IO. Any thread.
#pragma once

#include <set>

#include "broker/config/config.hpp"

namespace naru::broker {

struct ApiStreamUse {
  std::set<std::string> defined;
  std::set<std::string> read;  // By sinks that are not in the configuration yet.
};

// Sets `alert_stream` and `trip_stream`. Defines each if it has a writer, or a sink reads it.
void add_alert_streams(Config& config, const ApiStreamUse& api = {});

// Returns the streams under their usual names, with their default limits.
std::vector<StreamConfig> default_alert_streams(const Config& config);

// Returns an error if a sink would lose or gain the events because their stream changes its name.
Result<void> check_alert_sinks_kept(const Config& before, const Config& after);

}  // namespace naru::broker
