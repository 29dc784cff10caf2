// broker/replication/host/frame_outbox.hpp
//
// FrameOutbox gathers the messages of all groups for each peer. The usual ones become one Beat, and
// the others share a frame that goes before it. Raft allows that change of order.
//
// No IO. Used on the replication thread. Bounded by what one pump of Replication produces.
#pragma once

#include <map>
#include <utility>

#include "broker/replication/host/beat_table.hpp"
#include "broker/replication/host/replication_host.hpp"
#include "storage/base/archive.hpp"

namespace naru::broker {

class FrameOutbox {
 public:
  explicit FrameOutbox(ReplicationHost& host) : host_(host) {}

  // Until the next flush(), an Append can bring this whole batch along.
  void offer(SharedBatch batch) { fresh_.push_back(std::move(batch)); }

  void add_raft(MemberNumber to, GroupId group, raft::Message& message) {
    if (beats_[to].add(group, message, fresh_)) return;
    std::visit([&](auto& each) { add(to, group, std::move(each)); }, message);
  }
  void add(MemberNumber to, GroupId group, const peer::Message& message) {
    const Link link{to, is_urgent(message)};  // Votes and reports do not wait behind entries.
    peer::Frame& frame = frames_[link];
    frame.add(group, message);
    if (frame.messages.bytes().size() >= frame_bytes) send(link, frame);
  }

  void flush() {
    for (auto& [link, frame] : frames_) {
      if (frame.messages.size() != 0) send(link, frame);
    }
    for (auto& [to, writer] : beats_) {
      if (writer.beat().rows.empty()) continue;
      host_.send_frame(to, peer::encode_beat_frame(host_.store_now(), writer.beat()));
      writer.clear();
    }
    fresh_.clear();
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
           std::holds_alternative<peer::Rests>(message) ||
           std::holds_alternative<peer::DiskTime>(message) ||
           std::holds_alternative<peer::Damaged>(message);
  }
  void send(Link link, peer::Frame& frame) {
    frame.sent_at = host_.store_now();
    Bytes bytes;
    bytes.reserve(frame.messages.bytes().size() + 2 * ByteWriter::leb_bytes_max);
    encode_fields(frame, bytes);
    frame.messages.clear();
    if (bytes.size() > 8 * frame_bytes) std::exchange(frame.messages, {});  // Frees its capacity.
    if (link.is_urgent) return host_.send_urgent_frame(link.to, std::move(bytes));
    host_.send_frame(link.to, std::move(bytes));
  }

  ReplicationHost& host_;
  std::map<Link, peer::Frame> frames_;
  std::map<MemberNumber, BeatWriter> beats_;
  std::vector<SharedBatch> fresh_;
};

}  // namespace naru::broker
