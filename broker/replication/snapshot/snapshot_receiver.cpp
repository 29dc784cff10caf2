// broker/replication/snapshot/snapshot_receiver.cpp
#include "broker/replication/snapshot/snapshot_receiver.hpp"

#include <algorithm>
#include <utility>

namespace naru::broker {

void SnapshotReceiver::on(MemberNumber from, GroupId id, peer::SnapshotChunk chunk,
                          const storage::TimeShift& shift,
                          std::vector<peer::SharedPayload> payloads) {
  if (!payloads_.can_resolve(payloads) || !accept(from, id, chunk)) {
    return outbox_.add(from, id, peer::SnapshotAck{chunk.transfer, false});
  }
  Replica::Work& work = replicas_.touch(id).work;
  work.chunk = std::exchange(chunk.data, {});
  work.shift = shift;
  work.stores_payloads = payloads_.add(std::move(payloads));
  last_chunk_at_ = host_.now();
  work.on_chunk = [this, id, serial = ++last_serial_] { on_written(id, serial); };
  transfers_[id] = {from, std::move(chunk), last_serial_};
}

void SnapshotReceiver::tick() {
  constexpr Seconds payloads_kept{30};
  const auto has_chunk = [this](const auto& each) {
    return replicas_[each.first].work.chunk.has_value();
  };
  if (host_.now() - last_chunk_at_ > payloads_kept && std::ranges::none_of(transfers_, has_chunk))
    payloads_.clear();
}

bool SnapshotReceiver::accept(MemberNumber from, GroupId id, const peer::SnapshotChunk& chunk) {
  Replica& replica = replicas_.touch(id);
  if (replica.is_loading) return false;
  if (chunk.sequence == 0) {
    if (!replica.group.accept_snapshot(from, chunk.term, chunk.position, host_.now())) return false;
    replica.work.erases = replica.has_partial_copy = true;
    replica.is_damaged = false;
    return true;
  }
  const auto found = transfers_.find(id);
  return replica.has_partial_copy && found != transfers_.end() && found->second.from == from &&
         !replica.work.chunk && found->second.latest.transfer == chunk.transfer &&
         found->second.latest.sequence + 1 == chunk.sequence;
}

void SnapshotReceiver::on_written(GroupId id, std::uint64_t serial) {
  const auto found = transfers_.find(id);
  if (found == transfers_.end() || found->second.serial != serial) return;
  const peer::SnapshotChunk& chunk = found->second.latest;
  Replica& replica = replicas_.touch(id);
  if (!chunk.is_last || !replica.has_partial_copy) {
    const peer::SnapshotAck ack{chunk.transfer, replica.has_partial_copy};
    return outbox_.add(found->second.from, id, ack);
  }
  replica.is_loading = true;
  replica.machine.load_snapshot([this, id](bool is_loaded) { on_loaded(id, is_loaded); });
}

void SnapshotReceiver::on_loaded(GroupId id, bool is_loaded) {
  const Transfer transfer = std::move(transfers_.extract(id).mapped());
  Replica& replica = replicas_.touch(id);
  replica.is_loading = false;
  if (is_loaded) {
    ++installed_;
    replica.has_partial_copy = false;
    replica.group.install_snapshot(transfer.latest.position, transfer.latest.configuration);
    replica.positions.restart(transfer.latest.position.index);
    replica.is_newly_loaded = true;
  }
  outbox_.add(transfer.from, id, peer::SnapshotAck{transfer.latest.transfer, is_loaded});
}

}  // namespace naru::broker
