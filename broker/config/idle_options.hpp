// broker/config/idle_options.hpp
//
// Finds options that mosquitto accepts, but that do nothing or less than they seem to, given the
// other options. Each gets a notice, and the broker starts.
//
// No IO.
#pragma once

#include <vector>

#include "broker/config/config_file.hpp"

namespace naru::broker {

std::vector<Problem> notices_of_idle_options(const Config& config);

}  // namespace naru::broker
