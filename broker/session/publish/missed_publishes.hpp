// broker/session/publish/missed_publishes.hpp
//
// MissedPublishes records, for each unreachable node, the topics of the QoS 1 and 2 messages that
// this shard acknowledged without it. Clean sessions have no queue that could wait for them, so the
// node gets a MissedReport when it is back, and disconnects the subscribers that it concerns.
//
// No IO. Used on one shard's thread and owned by Publisher. It holds at most bytes_max for a node,
// in memory only.
#pragma once

#include <cstdint>
#include <map>

#include "broker/mqtt/routing/filter_index.hpp"
#include "broker/session/context/cluster_view.hpp"
#include "broker/session/hop/missed_report.hpp"

namespace naru::broker {

class MissedPublishes {
 public:
  static constexpr std::size_t bytes_max = std::size_t{1} << 20;

  void on_time(StoreMillis now) { now_ = now; }

  void note(MemberNumber node, BytesView topic) { add(node, topic, 1, now_); }
  // Takes back a report that the node has not confirmed.
  void note(MemberNumber node, const MissedReport& report);

  // Returns the reports for the nodes that are known again, and forgets removed nodes.
  std::map<MemberNumber, MissedReport> take_reports(const ClusterView& cluster);

 private:
  struct Misses {
    std::uint64_t messages = 0;
    StoreMillis last_at = 0;
  };
  struct NodeMisses {
    TextMap<Misses> by_topic;
    std::size_t bytes = 0;
  };

  void add(MemberNumber node, BytesView topic, std::uint64_t messages, StoreMillis at);

  std::map<MemberNumber, NodeMisses> nodes_;
  StoreMillis now_ = 0;
};

}  // namespace naru::broker
