#include "broker/app/store/cgroup_memory.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <limits>

namespace naru::broker {

namespace {

constexpr std::uint64_t no_cgroup_limit = std::numeric_limits<std::uint64_t>::max();

// Skips files that hold "max" or are missing. Under v1, a container sees the host's path of its
// group, while the group itself is mounted at the top.
std::uint64_t lowest_cgroup_limit(const std::filesystem::path& mount,
                                  const std::filesystem::path& group, const char* file_name) {
  std::uint64_t lowest = no_cgroup_limit;
  for (auto level = group.relative_path();; level = level.parent_path()) {
    std::ifstream file{mount / level / file_name};
    if (std::uint64_t limit = 0; file >> limit) lowest = std::min(lowest, limit);
    if (level.empty()) return lowest;
  }
}

}  // namespace

std::uint64_t cgroup_memory_limit(std::istream& groups, const std::string& root) {
  std::uint64_t lowest = no_cgroup_limit;
  std::string id;
  std::string controllers;
  std::string group;
  while (std::getline(groups, id, ':') && std::getline(groups, controllers, ':') &&
         std::getline(groups, group)) {
    if (controllers.empty()) {
      lowest = std::min(lowest, lowest_cgroup_limit(root, group, "memory.max"));
    } else if (controllers.find("memory") != std::string::npos) {
      lowest =
          std::min(lowest, lowest_cgroup_limit(root + "/memory", group, "memory.limit_in_bytes"));
    }
  }
  return lowest;
}

}  // namespace naru::broker
