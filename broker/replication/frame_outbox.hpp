// broker/replication/frame_outbox.hpp
//
// FrameOutbox gathers the messages of all groups into one frame for each peer.
//
// No IO. Used on the replication thread. Bounded by what one pump of Replication produces.
#pragma once

#include <map>
#include <utility>

#include "broker/replication/peer_messages.hpp"
#include "broker/replication/replication_host.hpp"
#include "storage/base/archive.hpp"

namespace naru::broker {

class FrameOutbox {
 public:
  explicit FrameOutbox(ReplicationHost& host) : host_(host) {}

  void add(MemberNumber to, GroupId group, const peer::Message& message) {
    peer::Frame& frame = frames_[to];
    frame.add(group, message, scratch_);
    if (frame.messages.bytes().size() >= frame_bytes) send(to, frame);
  }

  void flush() {
    for (auto& [to, frame] : frames_) {
      if (frame.messages.size() != 0) send(to, frame);
    }
  }

 private:
  // A full frame goes at once, so that ReplicationHost::has_room() knows of it.
  static constexpr std::size_t frame_bytes = std::size_t{128} << 10;

  void send(MemberNumber to, peer::Frame& frame) {
    frame.sent_at = host_.store_now();
    Bytes bytes;
    bytes.reserve(frame.messages.bytes().size() + 2 * ByteWriter::leb_bytes_max);
    encode_fields(frame, bytes);
    frame.messages.clear();
    if (bytes.size() > 8 * frame_bytes) {  // Their capacity would stay for ever.
      std::exchange(frame.messages, {});
      Bytes{}.swap(scratch_);
    }
    host_.send_frame(to, std::move(bytes));
  }

  ReplicationHost& host_;
  std::map<MemberNumber, peer::Frame> frames_;
  Bytes scratch_;
};

}  // namespace naru::broker
