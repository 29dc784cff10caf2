// broker/session/leader/takeover_fence.hpp
//
// TakeoverFence keeps a client's messages in order across its connections in a replicated cluster.
// A node that has stalled, or has waited for a leader, resends the publishes of connections that
// may have been taken over meanwhile. The client has then sent them again elsewhere, and newer
// ones. The fence knows each client's newest connection, and rejects those publishes. They were
// never acknowledged.
//
// No IO. Used on one shard. Owned by LaneParts. It knows the messages that this shard has got as a
// leader, from at least the last `clients_min` clients and at most twice as many.
#pragma once

#include "broker/mqtt/routing/filter_index.hpp"
#include "broker/session/hop/hop_values.hpp"

namespace naru::broker {

class TakeoverFence {
 public:
  static constexpr std::size_t clients_min = 32'768;

  // For a connection that is known from elsewhere, such as from a lane that has just come here.
  void note_connection(BytesView client_id, std::uint64_t epoch, WallMillis connected_at) {
    note(client_id, {epoch, connected_at});
  }
  // Call for each message that a lane is asked to store. Returns false if it must be rejected.
  bool admits(const storage::MessageView& message, Repeat repeat, const ReplyTo& reply);

 private:
  struct Newest {
    std::uint64_t epoch = 0;
    WallMillis received_at = 0;  // Of that connection's last known packet.
  };

  Newest& newest_of(BytesView client_id);
  const Newest& note(BytesView client_id, Newest seen);

  TextMap<Newest> recent_, older_;
};

}  // namespace naru::broker
