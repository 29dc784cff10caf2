// broker/app/reload/migration_notices.hpp
//
// Notices of where Naru's defaults would surprise the clients of a former mosquitto. The checks
// print them, but a start does not.
//
// Reads the ACL files. Any thread.
#pragma once

#include <string>
#include <vector>

#include "broker/config/config_file.hpp"

namespace naru::broker {

// `file` is the main configuration file.
std::vector<Problem> migration_notices(const Config& config, const std::string& file);

}  // namespace naru::broker
