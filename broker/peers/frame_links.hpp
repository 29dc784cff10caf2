// broker/peers/frame_links.hpp
//
// FrameLinks carries replication frames on the bulk links, which backpressure never pauses. A frame
// can be larger than a link's message, so it travels in pieces.
//
// Used on the cluster's thread. Owned by ReplicationDriver. Bounded by its caller, which sends
// entries only while has_room(), and by the link, which ends when the peer is silent.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>

#include "broker/mqtt/routing/place.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

class FrameLinks {
 public:
  // An entry can hold a packet of 256 MB, beside those of the same turn.
  static constexpr std::size_t frame_bytes_max = std::size_t{1} << 30;

  struct Link {
    std::function<bool(MemberNumber, BytesView)> send;         // Returns false if it has no room.
    std::function<void(MemberNumber, BytesView)> send_urgent;  // On the control link.
    // Returns nothing if the link is not open.
    std::function<std::optional<std::uint64_t>(MemberNumber)> unacknowledged;
  };

  explicit FrameLinks(Link link) : link_(std::move(link)) {}

  // Returns true if a message of the bulk link belongs here, and is not an API call.
  static bool is_piece(BytesView message);

  void close(MemberNumber peer) { peers_.erase(peer); }

  // Dropped if the link is not open.
  void send(MemberNumber to, BytesView frame);
  // Sends the frame as one piece, on the control link. Also dropped if the bulk link is not open.
  void send_urgent(MemberNumber to, BytesView frame) const;
  void send_queued();
  bool has_room(MemberNumber to) const;

  // Calls `on_frame` if the piece completes one. Returns false if that does, or if it is too long.
  bool receive(MemberNumber from, BytesView piece, const std::function<bool(BytesView)>& on_frame);

 private:
  struct Peer {
    std::deque<Bytes> queued;
    Bytes incoming;
  };

  void send_queued(MemberNumber to, Peer& peer);

  const Link link_;
  std::map<MemberNumber, Peer> peers_;
};

}  // namespace naru::broker
