// broker/replication/payloads/payload_pool.cpp
#include "broker/replication/payloads/payload_pool.hpp"

#include <algorithm>
#include <utility>

#include "broker/replication/host/timed_blocks.hpp"
#include "storage/base/archive.hpp"
#include "storage/base/crc32c.hpp"

namespace naru::broker {

namespace {

constexpr char naming_tag = 2;

struct EntryPayloads : cluster::raft::Attachment {
  std::vector<PayloadRef> payloads;
};

}  // namespace

Bytes payload_name(const storage::MessageView& view) {
  const storage::Origin& from = view.origin;
  Bytes name;
  Encoder{name}(from.node, from.incarnation, from.shard, from.number, view.payload.size(),
                crc32c(view.payload));
  return name;
}

Bytes NamingRecord::encode() const {
  Bytes bytes(1, naming_tag);
  ByteWriter{bytes}.block(name);
  return bytes.append(record);
}

std::optional<NamingRecord> NamingRecord::parse(BytesView bytes) {
  if (!bytes.starts_with(naming_tag)) return std::nullopt;
  ByteReader in{bytes.substr(1)};
  const NamingRecord parsed{in.block(), in.rest()};
  return in.ok() ? std::optional{parsed} : std::nullopt;
}

std::span<const PayloadRef> payloads_of(const cluster::raft::Entry& entry) {
  if (!entry.attachment) return {};
  return static_cast<const EntryPayloads&>(*entry.attachment).payloads;
}

PayloadRef PayloadPool::add(Bytes name, BytesView bytes, SharedBytes owner) {
  if (PayloadRef known = find(name)) return known;
  const auto release = [pool = shared_from_this()](const Payload* unused) {
    pool->bytes_ -= unused->bytes.size();
    pool->payloads_.erase(unused->name);
    delete unused;
  };
  PayloadRef payload{new Payload{std::move(name), bytes, std::move(owner)}, release};
  payloads_[payload->name] = payload;
  bytes_ += bytes.size();
  return payload;
}

PayloadRef PayloadPool::find(BytesView name) const {
  const auto found = payloads_.find(name);
  return found == payloads_.end() ? nullptr : found->second.lock();
}

void PayloadPool::name_payloads(LaneProposal& proposal, Interned& interned) {
  Blocks records;
  auto next = proposal.detached.begin();
  proposal.records.each([&](BytesView record) {
    if (next != proposal.detached.end() && next->first == records.size()) {
      const storage::MessageRef& message = (next++)->second;
      PayloadRef& payload = interned[message.get()];
      if (!payload)
        payload = add(payload_name(message->view()), message->view().payload,
                      storage::Message::encoded_of(message));
      records.add(NamingRecord{payload->name, record}.encode());
    } else {
      records.add(record);
    }
    return true;
  });
  proposal.records = std::move(records);
}

std::shared_ptr<const cluster::raft::Attachment> PayloadPool::attach(
    BytesView data, std::set<Bytes>& missing) const {
  EntryPayloads attached;
  TimedBlocks{data}.each([&](BytesView record) {
    const std::optional<NamingRecord> naming = NamingRecord::parse(record);
    if (!naming) return true;
    PayloadRef payload = find(naming->name);
    if (!payload) {
      missing.emplace(naming->name);
    } else if (std::ranges::count(attached.payloads, payload) == 0) {
      attached.bytes += payload->bytes.size();
      attached.payloads.push_back(std::move(payload));
    }
    return true;
  });
  return attached.payloads.empty() ? nullptr
                                   : std::make_shared<const EntryPayloads>(std::move(attached));
}

}  // namespace naru::broker
