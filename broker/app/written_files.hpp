// broker/app/written_files.hpp
//
// What a configuration has narud write, looked at before a start: its log, process id, ports,
// sockets and data directory, where they are and whether this user may write there. Nothing is made
// or changed.
//
// Edge: asks the file system. Called by `narud --check`, on its one thread.
// Bounded by: a handful of paths.
#pragma once

#include <vector>

#include "broker/config/config_file.hpp"

namespace naru::broker {

// Each with the line that names the path, why it cannot be written, and what to do. A notice where
// it is a directory below /run that is missing: services have theirs only while they run.
std::vector<Problem> problems_of_written_files(const Config& config);

}  // namespace naru::broker
