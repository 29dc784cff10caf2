// broker/session/front/unanswered_requests.hpp
//
// UnansweredRequests keeps what a persistent session has asked of its replicated lane, until the
// answer arrives. The lane's next leader is sent all of it again. A lane treats such a repeat like
// the client's own retransmission.
//
// No IO. Owned by the connection. Bounded by the packet ids, the Receive Maximum and ReadGate.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "broker/mqtt/types.hpp"
#include "broker/session/hop/hop.hpp"

namespace naru::broker {

class UnansweredRequests {
 public:
  // Returns the id for the hop of a SUBSCRIBE or UNSUBSCRIBE. A deposed leader's answer can arrive
  // after the client has reused its packet id, so the hop does not carry that.
  mqtt::PacketId new_token();
  void add_filters(mqtt::PacketId token, mqtt::PacketId packet_id, Hop request);
  // Returns the client's packet id, or nothing if the request has been answered already.
  std::optional<mqtt::PacketId> finish_filters(mqtt::PacketId token);

  // A QoS 2 publish can take several hops.
  void add_publish(mqtt::PacketId id, Hop request);
  void finish_publish(mqtt::PacketId id) { requests_.erase({Kind::publish, id}); }

  // A PUBREL that the client repeats before the answer shares that answer.
  void add_release(const hop::Release& release);
  // `resent`: an earlier leader may have completed the PUBREL. `none`: it is answered already.
  enum class Release : std::uint8_t { none, sent_once, resent };
  Release finish_release(mqtt::PacketId id);

  // Returns the hops in the order in which they were first sent.
  std::vector<Hop> resend();

 private:
  enum class Kind : std::uint8_t { filters, publish, release };
  struct Request {
    std::uint64_t order = 0;
    mqtt::PacketId packet_id = 0;
    bool was_resent = false;
    std::vector<Hop> hops;
  };

  Request& open(Kind kind, mqtt::PacketId id);

  std::map<std::pair<Kind, mqtt::PacketId>, Request> requests_;
  std::uint64_t last_order_ = 0;
  mqtt::PacketId last_token_ = 0;
};

}  // namespace naru::broker
