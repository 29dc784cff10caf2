// broker/replication/payloads/payload_pool.hpp
//
// PayloadPool holds the large payloads of a node's Raft logs. A broadcast has an entry in each of
// up to 256 lanes. Those entries only name the payload, so the node holds, sends and logs it once.
//
// Among an entry's records, one that names a payload is
//
//   2, the name with its length, an encoded storage::Enqueued whose message has an empty payload
//
// A plain record starts with 1. The name is the message's origin, and the payload's size and CRC.
//
// No IO. Used on the replication thread. A payload lives as long as an entry refers to it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "broker/session/context/shard_output.hpp"
#include "cluster/raft/messages.hpp"

namespace naru::broker {

struct Payload {
  Bytes name;
  BytesView bytes;
  SharedBytes owner;                 // Of `bytes`.
  std::set<MemberNumber> sent_to{};  // The peers that are believed to have it.
  // The whole messages that lanes have made of it, by their proposed form. Lanes that write the
  // same object share a journal entry.
  std::map<Bytes, std::weak_ptr<const storage::Message>> messages{};
};
using PayloadRef = std::shared_ptr<Payload>;

struct NamingRecord {
  BytesView name, record;
  // Returns nothing for a plain or malformed record.
  static std::optional<NamingRecord> parse(BytesView bytes);
  Bytes encode() const;
};

Bytes payload_name(const storage::MessageView& view);

std::span<const PayloadRef> payloads_of(const cluster::raft::Entry& entry);

class PayloadPool : public std::enable_shared_from_this<PayloadPool> {
 public:
  using Interned = std::map<const storage::Message*, PayloadRef>;

  // Returns the known payload if there is one of that name.
  PayloadRef add(Bytes name, BytesView bytes, SharedBytes owner);
  PayloadRef find(BytesView name) const;  // Returns null if there is none.
  // Makes the proposal's detached records name their payloads. `interned` keeps those alive, and
  // spares a second checksum of one message.
  void name_payloads(LaneProposal& proposal, Interned& interned);
  // Returns the attachment for a lane's entry, which is null if that names no payload. Adds the
  // names that are not in the pool to `missing`.
  std::shared_ptr<const cluster::raft::Attachment> attach(BytesView data,
                                                          std::set<Bytes>& missing) const;
  std::size_t bytes() const { return bytes_; }

 private:
  std::map<Bytes, std::weak_ptr<Payload>, std::less<>> payloads_;
  std::size_t bytes_ = 0;
};

}  // namespace naru::broker
