// broker/replication/host/frame_outbox.hpp
//
// FrameOutbox gathers the messages of all groups into one frame for each peer.
//
// No IO. Used on the replication thread. Bounded by what one pump of Replication produces.
#pragma once

#include <map>
#include <utility>

#include "broker/replication/host/peer_messages.hpp"
#include "broker/replication/host/replication_host.hpp"
#include "storage/base/archive.hpp"

namespace naru::broker {

class FrameOutbox {
 public:
  explicit FrameOutbox(ReplicationHost& host) : host_(host) {}

  // From then on, votes and reports do not wait behind entries. It needs format version 3.
  void enable_urgent_frames() { has_urgent_frames_ = true; }

  void add(MemberNumber to, GroupId group, const peer::Message& message) {
    const Link link{to, has_urgent_frames_ && is_urgent(message)};
    peer::Frame& frame = frames_[link];
    frame.add(group, message, scratch_);
    if (frame.messages.bytes().size() >= frame_bytes) send(link, frame);
  }

  void flush() {
    for (auto& [link, frame] : frames_) {
      if (frame.messages.size() != 0) send(link, frame);
    }
  }

 private:
  // A full frame goes at once, so that ReplicationHost::has_room() knows of it.
  static constexpr std::size_t frame_bytes = std::size_t{128} << 10;

  struct Link {
    MemberNumber to = 0;
    bool is_urgent = false;
    auto operator<=>(const Link&) const = default;
  };

  static bool is_urgent(const peer::Message& message) {
    return std::holds_alternative<raft::VoteRequest>(message) ||
           std::holds_alternative<raft::VoteResponse>(message) ||
           std::holds_alternative<peer::Report>(message) ||
           std::holds_alternative<peer::Rests>(message);
  }
  void send(Link link, peer::Frame& frame) {
    frame.sent_at = host_.store_now();
    Bytes bytes;
    bytes.reserve(frame.messages.bytes().size() + 2 * ByteWriter::leb_bytes_max);
    encode_fields(frame, bytes);
    frame.messages.clear();
    if (bytes.size() > 8 * frame_bytes) {  // Their capacity would stay for ever.
      std::exchange(frame.messages, {});
      Bytes{}.swap(scratch_);
    }
    if (link.is_urgent) return host_.send_urgent_frame(link.to, std::move(bytes));
    host_.send_frame(link.to, std::move(bytes));
  }

  ReplicationHost& host_;
  std::map<Link, peer::Frame> frames_;
  bool has_urgent_frames_ = false;
  Bytes scratch_;
};

}  // namespace naru::broker
