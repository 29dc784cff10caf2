// broker/bridge/retained_fetch.hpp
//
// A remote broker queues no QoS 0 message for a bridge, so a resumed session fetches the retained
// messages again. RetainedFetch knows what this broker has, so that only the changes are relayed.
//
// No IO. A value, owned by Relay. Bounded by retained_digests_max topics; others count as changed.
#pragma once

#include <utility>

#include <boost/unordered/unordered_flat_map.hpp>

#include "broker/bridge/bridge_requests.hpp"
#include "broker/mqtt/packets.hpp"

namespace naru::broker {

class RetainedFetch {
 public:
  // Call for each connection, with the local filters of the topics that it fetches.
  void begin(std::vector<Bytes> filters) {
    is_active_ = is_loading_ = !filters.empty();
    query_ = std::move(filters);
  }
  // Unless the result is empty, load() must get the retained messages that match it.
  std::vector<Bytes> take_query() { return std::exchange(query_, {}); }
  bool is_loading() const { return is_loading_; }  // No message may be relayed meanwhile.

  void load(const std::vector<RetainedDigest>& retained) {
    is_loading_ = false;
    boost::unordered::erase_if(topics_, [](const auto& each) { return !each.second.is_assured; });
    for (auto& [topic, known] : topics_) known.is_local = known.has_skipped = false;
    for (const RetainedDigest& each : retained) {
      if (!has_room(each.topic)) continue;
      Known& known = topics_[each.topic];
      known.payload = each.payload;
      known.is_local = each.is_local;
    }
  }

  // Call for each message with the retain flag that goes to this broker.
  void note(BytesView local_topic, const mqtt::Publish& publish) {
    const std::size_t topic = RetainedDigest::of(local_topic);
    if (!has_room(topic)) return;
    if (publish.payload.empty()) return void(topics_.erase(topic));
    Known& known = topics_[topic];
    known.payload = RetainedDigest::of(publish.payload);
    known.is_local = false;
    known.is_assured = publish.qos != mqtt::Qos::at_most_once;
  }

  // Returns true if a fetched message is a repeat, or would undo a local change. A fetch brings one
  // message for each topic, so any other was published during the fetch and is not skipped.
  bool skip(BytesView local_topic, BytesView payload) {
    const auto found = topics_.find(RetainedDigest::of(local_topic));
    if (!is_active_ || found == topics_.end()) return false;
    Known& known = found->second;
    return (known.is_local || known.payload == RetainedDigest::of(payload)) &&
           !std::exchange(known.has_skipped, true);
  }

 private:
  struct Known {
    std::size_t payload = 0;
    bool is_local = false;
    // Set if it came with QoS 1 or 2. If this broker lacks it later, it was cleared on purpose.
    bool is_assured = false;
    bool has_skipped = false;  // Set by skip(); cleared for the next connection.
  };

  bool has_room(std::size_t topic) const {
    return topics_.size() < retained_digests_max || topics_.contains(topic);
  }

  boost::unordered_flat_map<std::size_t, Known> topics_;
  std::vector<Bytes> query_;
  bool is_active_ = false;   // Set while the connection is one that fetches.
  bool is_loading_ = false;  // Set by begin(); cleared by load().
};

}  // namespace naru::broker
