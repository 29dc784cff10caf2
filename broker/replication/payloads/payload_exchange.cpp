// broker/replication/payloads/payload_exchange.cpp
#include "broker/replication/payloads/payload_exchange.hpp"

namespace naru::broker {

void PayloadExchange::send_ahead(MemberNumber to, GroupId id, const raft::Append& append) {
  for (const raft::Entry& entry : append.entries) {
    for (const PayloadRef& payload : payloads_of(entry)) {
      if (payload->sent_to.insert(to).second)
        outbox_.add(to, id, peer::SharedPayload{payload->name, Bytes{payload->bytes}});
    }
  }
}

void PayloadExchange::on(MemberNumber from, peer::SharedPayload payload) {
  const auto bytes = std::make_shared<const Bytes>(std::move(payload.bytes));
  peers_[from].received.push_back(pool_->add(std::move(payload.name), *bytes, bytes));
}

void PayloadExchange::on(MemberNumber from, const peer::PayloadMissing& missing) {
  if (const PayloadRef payload = pool_->find(missing.name)) payload->sent_to.erase(from);
}

bool PayloadExchange::attach(MemberNumber from, GroupId id, raft::Append& append) {
  if (id == cluster::cluster_log || append.entries.empty()) return true;
  std::set<Bytes> missing;
  for (raft::Entry& entry : append.entries) {
    if (entry.data) entry.attachment = pool_->attach(*entry.data, missing);
  }
  Peer& sender = peers_[from];
  if (!sender.received.empty()) {
    sender.latest = std::exchange(sender.received, {});
    sender.idle_ticks = 0;
  }
  if (missing.empty()) return true;
  // The others may be gone when the Append comes again, so all of them must come with it.
  for (const raft::Entry& entry : append.entries) {
    for (const PayloadRef& payload : payloads_of(entry)) missing.insert(payload->name);
  }
  for (const Bytes& name : missing) {
    if (sender.reported.insert(name).second) outbox_.add(from, id, peer::PayloadMissing{name});
  }
  return false;
}

void PayloadExchange::tick() {
  constexpr unsigned kept_ticks = 20;
  for (auto& [number, each] : peers_) {
    each.reported.clear();
    if (++each.idle_ticks > kept_ticks) each.latest.clear();
  }
}

}  // namespace naru::broker
