#include "test/sim/drill.hpp"

#include "test/sim/cluster_simulation.hpp"
#include "test/sim/member_story.hpp"

namespace naru::test {

DrillResult run_drill(const DrillOptions& options) {
  const Duration time = std::chrono::minutes{options.minutes};
  const MemberStoryScale scale{options.nodes, time};
  const MemberStoryResult members =
      MemberStory{options.seed, cluster::PlantedFault::none, scale}.run();
  SimOptions brokers;
  brokers.seed = options.seed;
  brokers.nodes = options.nodes;
  brokers.time = time;
  brokers.is_replicated = options.is_replicated;
  DrillResult result;
  result.brokers = ClusterSimulation{brokers}.run();
  for (const std::string& why : members.failures) result.failures.push_back("members: " + why);
  for (const std::string& why : result.brokers.failures) {
    result.failures.push_back("brokers: " + why);
  }
  result.hash = members.hash * 0x100000001b3 ^ result.brokers.hash;
  return result;
}

}  // namespace naru::test
