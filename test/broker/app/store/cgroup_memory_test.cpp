// test/broker/app/store/cgroup_memory_test.cpp
//
// Goal: a memory limit is found in each layout of cgroups. Method: the layouts as plain files.

#include "broker/app/store/cgroup_memory.hpp"

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>
#include <limits>
#include <map>
#include <sstream>

#include "test/storage/kv/scratch_directory.hpp"

namespace naru::broker::cgroup_memory_test {
namespace {

std::uint64_t limit_of(const std::string& groups, const std::map<std::string, std::string>& files) {
  const storage::ScratchDirectory directory;
  for (const auto& [name, content] : files) {
    const std::filesystem::path path = directory.path(name);
    std::filesystem::create_directories(path.parent_path());
    std::ofstream{path} << content << '\n';
  }
  std::istringstream lines{groups};
  return cgroup_memory_limit(lines, directory.path("."));
}

}  // namespace

TEST_CASE("The lowest limit of a v2 cgroup and its ancestors applies", "[memory]") {
  CHECK(limit_of("0::/\n", {{"memory.max", "500"}}) == 500);
  CHECK(limit_of("0::/a/b:c\n", {{"a/memory.max", "700"}, {"a/b:c/memory.max", "600"}}) == 600);
  CHECK(limit_of("0::/a/b\n", {{"a/memory.max", "700"}, {"a/b/memory.max", "max"}}) == 700);
  CHECK(limit_of("0::/a\n", {{"a/memory.max", "max"}}) ==
        std::numeric_limits<std::uint64_t>::max());
}

TEST_CASE("The limit of a v1 cgroup is found on the host and in a container", "[memory]") {
  const std::string groups = "5:cpu,cpuacct:/other\n4:memory:/docker/a\n0::/\n";
  CHECK(limit_of(groups, {{"memory/memory.limit_in_bytes", "9223372036854771712"},
                          {"memory/other/memory.limit_in_bytes", "100"},
                          {"memory/docker/a/memory.limit_in_bytes", "500"}}) == 500);
  CHECK(limit_of(groups, {{"memory/memory.limit_in_bytes", "500"}}) == 500);
}

}  // namespace naru::broker::cgroup_memory_test
