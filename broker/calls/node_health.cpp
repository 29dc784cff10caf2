// broker/calls/node_health.cpp
#include "broker/calls/node_health.hpp"

#include <algorithm>

#include "broker/calls/replication_facts.hpp"

namespace naru::broker {

std::string hold_problem(std::size_t held, bool is_clock_doubted) {
  if (held == 0) return {};
  return std::to_string(held) + (held == 1 ? " command is held" : " commands are held") +
         (is_clock_doubted ? " because the system clock is not trusted since the start"
                           : " after a restore, a loss of data such as a forced removal, or "
                             "a start with a wrong clock") +
         "; see naru held";
}

void judge_health(NodeFacts& facts, WallMillis now, const std::vector<MemberFacts>& members,
                  const std::optional<ReplicationStatus>& replication) {
  std::vector<std::string>& own = facts.own_problems;
  for (SinkFacts& sink : facts.sinks) {
    const auto stream = std::ranges::find(facts.streams, sink.stream, &NodeFacts::Stream::name);
    if (stream != facts.streams.end()) {
      const Seconds age_max{stream->wait_for_sinks ? 0 : stream->retention_s};
      sink.retention_in = time_until_retention(sink, age_max, stream->retention_bytes, now);
    }
    own.push_back(problem_of(sink));
  }
  for (const SourceFacts& source : facts.sources) own.push_back(problem_of(source));
  if (replication) own.push_back(link_problem(*replication, members));
  std::erase(own, std::string{});

  facts.problems = own;
  const auto more = std::back_inserter(facts.problems);
  std::ranges::move(member_problems(members, replication && replication->is_starting), more);
  if (replication) std::ranges::move(replication_problems(*replication, members), more);
}

}  // namespace naru::broker
