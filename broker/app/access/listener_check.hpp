// broker/app/access/listener_check.hpp
//
// Finds what would keep the TCP listeners from opening, for `narud --check`. It binds each address
// for a moment, and never listens.
//
// Does IO. Any thread.
#pragma once

#include <vector>

#include "broker/config/config_file.hpp"

namespace naru::broker {

// A port that is in use or privileged gets only a notice: the check usually runs beside the old
// broker, and without the capabilities of the service.
std::vector<Problem> problems_of_listeners(const Config& config);

}  // namespace naru::broker
