// broker/session/front/unanswered_requests.cpp
#include "broker/session/front/unanswered_requests.hpp"

#include <algorithm>

namespace naru::broker {

UnansweredRequests::Request& UnansweredRequests::open(Kind kind, mqtt::PacketId id) {
  Request& request = requests_[{kind, id}];
  if (request.order == 0) request.order = ++last_order_;
  return request;
}

mqtt::PacketId UnansweredRequests::new_token() {
  if (++last_token_ == 0) ++last_token_;
  return last_token_;
}

void UnansweredRequests::add_filters(mqtt::PacketId token, mqtt::PacketId packet_id, Hop request) {
  Request& added = open(Kind::filters, token);
  added.packet_id = packet_id;
  added.hops.push_back(std::move(request));
}

std::optional<mqtt::PacketId> UnansweredRequests::finish_filters(mqtt::PacketId token) {
  const auto request = requests_.extract({Kind::filters, token});
  return request ? std::optional{request.mapped().packet_id} : std::nullopt;
}

void UnansweredRequests::add_publish(mqtt::PacketId id, Hop request) {
  open(Kind::publish, id).hops.push_back(std::move(request));
}

void UnansweredRequests::add_release(const hop::Release& release) {
  Request& request = open(Kind::release, release.packet_id);
  if (request.hops.empty()) request.hops.emplace_back(release);
}

UnansweredRequests::Release UnansweredRequests::finish_release(mqtt::PacketId id) {
  const auto found = requests_.find({Kind::release, id});
  if (found == requests_.end()) return Release::none;
  const Release result = found->second.was_resent ? Release::resent : Release::sent_once;
  requests_.erase(found);
  return result;
}

std::vector<Hop> UnansweredRequests::resend() {
  std::vector<const Request*> ordered;
  for (auto& [key, request] : requests_) {
    request.was_resent = true;
    ordered.push_back(&request);
  }
  std::ranges::sort(ordered, {}, &Request::order);
  std::vector<Hop> hops;
  for (const Request* const each : ordered) {
    hops.insert(hops.end(), each->hops.begin(), each->hops.end());
  }
  return hops;
}

}  // namespace naru::broker
