// broker/peers/frame_links.cpp
#include "broker/peers/frame_links.hpp"

#include <utility>

namespace naru::broker {
namespace {

// Bits in the first byte of a message. API calls start with 0 or 1.
constexpr char any_piece = 0x40, first_piece = 1, last_piece = 2;
constexpr std::size_t piece_bytes = std::size_t{512} << 10;
// Heartbeats wait behind this much: 0.1 s at 100 Mbit/s.
constexpr std::uint64_t unacknowledged_max = std::uint64_t{1} << 20;

}  // namespace

bool FrameLinks::is_piece(BytesView message) {
  return !message.empty() && (message.front() & ~(first_piece | last_piece)) == any_piece;
}

void FrameLinks::send(MemberNumber to, BytesView frame) {
  if (!link_.unacknowledged(to)) return;
  const auto peer = peers_.try_emplace(to).first;
  for (int tag = any_piece | first_piece; !frame.empty(); tag = any_piece) {
    const BytesView part = frame.substr(0, piece_bytes);
    frame.remove_prefix(part.size());
    if (frame.empty()) tag |= last_piece;
    peer->second.queued.emplace_back(1, static_cast<char>(tag)).append(part);
  }
  send_queued(to, peer->second);
}

void FrameLinks::send_urgent(MemberNumber to, BytesView frame) const {
  if (link_.unacknowledged(to))
    link_.send_urgent(to, Bytes{any_piece | first_piece | last_piece}.append(frame));
}

void FrameLinks::send_queued() {
  for (auto& [to, peer] : peers_) send_queued(to, peer);
}

void FrameLinks::send_queued(MemberNumber to, Peer& peer) {
  while (!peer.queued.empty() && link_.send(to, peer.queued.front())) peer.queued.pop_front();
}

bool FrameLinks::has_room(MemberNumber to) const {
  const auto peer = peers_.find(to);
  return (peer == peers_.end() || peer->second.queued.empty()) &&
         link_.unacknowledged(to).value_or(unacknowledged_max) < unacknowledged_max;
}

bool FrameLinks::receive(MemberNumber from, BytesView piece,
                         const std::function<bool(BytesView)>& on_frame) {
  Bytes& incoming = peers_[from].incoming;
  const bool is_last = (piece.front() & last_piece) != 0;
  // A piece that continues no known frame began before this node was ready for it.
  const bool is_first = (piece.front() & first_piece) != 0;
  if (!is_first && incoming.empty()) return true;
  if (is_first && is_last) return on_frame(piece.substr(1));
  if (incoming.size() + piece.size() > frame_bytes_max) return false;
  incoming.append(piece.substr(1));
  return !is_last || on_frame(std::exchange(incoming, {}));
}

}  // namespace naru::broker
