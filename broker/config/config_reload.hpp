// broker/config/config_reload.hpp
//
// Decides which changes of a configuration a running node can apply.
//
// A pure function; any thread.
#pragma once

#include <string>
#include <vector>

#include "broker/config/config.hpp"

namespace naru::broker {

// Returns `in_force` with the reloadable options of `wanted`. Appends to `notices` one line for
// each change that needs a restart.
Config merge_reloadable(const Config& in_force, const Config& wanted,
                        std::vector<std::string>& notices);

}  // namespace naru::broker
