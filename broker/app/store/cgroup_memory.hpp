// broker/app/store/cgroup_memory.hpp
//
// Reads the memory limit of a container or a systemd unit, under cgroup v1 and v2.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <string>

namespace naru::broker {

// Returns the lowest limit in bytes of a process's cgroups and their ancestors, or the type's
// maximum if none has a limit. `groups` reads /proc/PID/cgroup, and `root` is /sys/fs/cgroup.
std::uint64_t cgroup_memory_limit(std::istream& groups, const std::string& root);

}  // namespace naru::broker
