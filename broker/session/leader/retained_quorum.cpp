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
    context_.units.accept(pending.reply);
  } else if (stored.by == context_.settings.cluster.member) {
    context_.units.refuse(pending.reply);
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
  for (const auto& [node, number] : std::exchange(failed_, {})) {
    const auto found = pending_.find(number);
    if (found == pending_.end() || !context_.settings.cluster.reaches(node)) continue;
    send(node, found->second.store);
  }
}

}  // namespace naru::broker
