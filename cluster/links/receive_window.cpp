#include "cluster/links/receive_window.hpp"

#include <algorithm>
#include <utility>

namespace naru::cluster {

void ReceiveWindow::start() {
  received_ = acknowledged_ = 0;
  granted_ = credit_;
  owes_ack_ = false;
  ack_due_ = Instant::never();
  total_ = 0;
  begun_ = {};
}

std::optional<LinkRefusal> ReceiveWindow::take(const Frame& frame, Instant now,
                                               std::vector<LinkEvent>& events) {
  if (received_ + frame.size > granted_) return LinkRefusal::beyond_credit;
  std::optional<LinkRefusal> why;
  if (frame.type == FrameType::first) {
    why = begin(frame.body);
  } else if (frame.type == FrameType::rest) {
    why = go_on(frame.body, events);
  } else if (frame.type == FrameType::message && total_ == 0) {
    if (frame.body.size() > message_bytes_) return LinkRefusal::message_too_long;
    events.emplace_back(LinkMessage{frame.body});
  } else {
    why = LinkRefusal::malformed;
  }
  if (why) return why;
  received_ += frame.size;
  if (received_ - acknowledged_ >= std::min(credit_ / 4, ack_bytes)) owes_ack_ = true;
  if (ack_due_ == Instant::never()) ack_due_ = now.next_beat(ack_delay);
  return {};
}

std::optional<LinkRefusal> ReceiveWindow::begin(BytesView body) {
  ByteReader in{body};
  const std::uint32_t total = in.u32();
  if (total_ > 0 || in.empty() || total <= in.left()) return LinkRefusal::malformed;
  if (total > message_bytes_) return LinkRefusal::message_too_long;
  total_ = total;
  begun_.reserve(total);
  begun_ = in.rest();
  return {};
}

std::optional<LinkRefusal> ReceiveWindow::go_on(BytesView body, std::vector<LinkEvent>& events) {
  if (body.empty() || body.size() > total_ - begun_.size()) return LinkRefusal::malformed;
  begun_.append(body);
  if (begun_.size() < total_) return {};
  total_ = 0;
  joined_.push_back(std::exchange(begun_, {}));
  events.emplace_back(LinkMessage{joined_.back()});
  return {};
}

void ReceiveWindow::hold(bool held) {
  if (is_held_ && !held) owes_ack_ = true;
  is_held_ = held;
}

std::optional<Ack> ReceiveWindow::take_ack() {
  if (!std::exchange(owes_ack_, false)) return {};
  ack_due_ = Instant::never();
  acknowledged_ = received_;
  if (!is_held_) granted_ = received_ + credit_;
  return Ack{received_, granted_};
}

void ReceiveWindow::on_time(Instant now) {
  if (ack_due_ == Instant::never()) return;
  ack_due_ = std::min(ack_due_, now + ack_delay);  // A clock may step back.
  if (ack_due_ <= now) owes_ack_ = true;
}

}  // namespace naru::cluster
