// broker/session/front/traffic_meter.cpp
#include "broker/session/front/traffic_meter.hpp"

#include <utility>

#include "storage/base/features_6.hpp"

namespace naru::broker {

void TrafficMeter::plan_report(Connection& c, Instant now) {
  if (c.awaits_report || !c.is_live() || c.traffic.last_packet == 0 ||
      settings_.fleet.devices_per_lane == 0)
    return;
  c.awaits_report = true;
  listed_.push_back({now + report_interval, c.id});
}

void TrafficMeter::report(Connection& c) {
  constexpr std::size_t clients_per_hop = 1'000;
  const Place leader = settings_.leader_of(c.lane);
  if (c.traffic.last_packet == 0 || settings_.fleet.devices_per_lane == 0 || leader == nowhere)
    return;
  const WireBytes bytes = std::exchange(c.traffic.bytes, {});
  if (!settings_.leader_supports(c.lane, feature::device_traffic)) return;
  HopBatches::Batch& hops = output_.hops[leader];
  auto* last = hops.empty() ? nullptr : std::get_if<hop::Traffic>(&hops.back());
  if (last == nullptr || last->clients.size() == clients_per_hop)
    last = &std::get<hop::Traffic>(hops.emplace_back(hop::Traffic{}));
  last->clients.push_back({c.client_id, bytes, c.traffic.last_packet, !c.is_counted});
  c.is_counted = true;
}

// It also takes the reports of the next second, so that they share a hop.
void TrafficMeter::report_due(Instant now) {
  if (now < next_deadline()) return;
  for (; next_deadline() <= now + Seconds{1}; listed_.pop_front()) {
    Connection* const c = connections_.find(listed_.front().id);
    if (c == nullptr || !c->is_live()) continue;
    c->awaits_report = false;
    report(*c);
  }
}

}  // namespace naru::broker
