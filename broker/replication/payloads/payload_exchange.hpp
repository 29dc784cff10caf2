// broker/replication/payloads/payload_exchange.hpp
//
// PayloadExchange sends a peer each shared payload once, ahead of the first entry that names it. A
// peer that lacks a payload ignores the Append and reports the name. Raft then repeats the Append,
// and the payload goes with it.
//
// No IO. Used on the replication thread. Owned by ReplicaSet.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "broker/replication/host/frame_outbox.hpp"
#include "broker/replication/payloads/payload_pool.hpp"

namespace naru::broker {

class PayloadExchange {
 public:
  PayloadExchange(FrameOutbox& outbox, std::shared_ptr<PayloadPool> pool)
      : outbox_(outbox), pool_(std::move(pool)) {}

  // Call before the Append is added to the outbox.
  void send_ahead(MemberNumber to, GroupId id, const raft::Append& append);
  void on(MemberNumber from, peer::SharedPayload payload);
  void on(MemberNumber from, const peer::PayloadMissing& missing);
  // Gives the entries of a lane their payloads. Returns false if one is missing.
  bool attach(MemberNumber from, GroupId id, raft::Append& append);
  void tick();

 private:
  struct Peer {
    std::vector<PayloadRef> received;  // Their Append has not come yet.
    // Those of the latest Append that brought any. Its group may refuse it, and others need them.
    std::vector<PayloadRef> latest;
    unsigned idle_ticks = 0;   // Since `latest` was set.
    std::set<Bytes> reported;  // As missing, since the last tick.
  };

  FrameOutbox& outbox_;
  const std::shared_ptr<PayloadPool> pool_;
  std::map<MemberNumber, Peer> peers_;
};

}  // namespace naru::broker
