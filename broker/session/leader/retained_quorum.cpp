// broker/session/leader/retained_quorum.cpp
#include "broker/session/leader/retained_quorum.hpp"

namespace naru::broker {

hop::RetainedStore RetainedQuorum::begin(BytesView topic, std::uint64_t version,
                                         const storage::MessageRef& message, const ReplyTo& reply) {
  const ShardSettings& settings = context_.settings;
  const std::uint64_t number = std::uint64_t{settings.incarnation} << 40 | ++numbers_;
  hop::RetainedStore store{settings.place(), number, version, Bytes{topic}, message};
  context_.units.failures().hear(reply);
  pending_.emplace(number, Pending{store, reply});
  settings.cluster.each_node([&](MemberNumber node) { send(node, store); });
  return store;
}

hop::RetainedStore RetainedQuorum::begin_clear(BytesView topic, std::uint64_t version,
                                               std::uint64_t request) {
  hop::RetainedStore store = begin(topic, version, nullptr, {});
  pending_.at(store.number).request = request;
  ++requests_[request];
  return store;
}

void RetainedQuorum::finish(const Pending& pending, bool has_failed) {
  has_failed ? context_.units.refuse(pending.reply) : context_.units.accept(pending.reply);
  const auto request = requests_.find(pending.request);
  if (request == requests_.end() || (--request->second != 0 && !has_failed)) return;
  context_.output.answered.push_back({pending.request, has_failed});
  requests_.erase(request);
}

void RetainedQuorum::send(MemberNumber node, const hop::RetainedStore& store) {
  const Place place = context_.settings.cluster.counterpart(node, cluster::lane_of(store.topic));
  context_.output.hops[place].emplace_back(store);
}

void RetainedQuorum::on(const hop::RetainedStored& stored) {
  const auto found = pending_.find(stored.number);
  if (found == pending_.end()) return;
  Pending& pending = found->second;
  if (stored.is_stored) {
    (stored.by == context_.settings.cluster.member ? pending.is_here : pending.is_elsewhere) = true;
    if (!pending.is_here || !pending.is_elsewhere) return;
    finish(pending, false);
  } else if (stored.by == context_.settings.cluster.member) {
    finish(pending, true);
  } else {
    if (!pending.is_elsewhere) failed_.emplace_back(stored.by, stored.number);
    return;
  }
  pending_.erase(found);
}

void RetainedQuorum::find(MemberNumber node) {
  for (const auto& [number, pending] : pending_) {
    if (!pending.is_elsewhere) send(node, pending.store);
  }
}

void RetainedQuorum::retry() {
  if (!requests_.empty() && context_.settings.cluster.is_alone()) {
    for (const auto& [request, topics] : std::exchange(requests_, {})) {
      context_.output.answered.push_back({request, true});
    }
  }
  for (const auto& [node, number] : std::exchange(failed_, {})) {
    const auto found = pending_.find(number);
    if (found == pending_.end() || !context_.settings.cluster.reaches(node)) continue;
    send(node, found->second.store);
  }
}

}  // namespace naru::broker
