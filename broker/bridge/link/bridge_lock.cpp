// broker/bridge/link/bridge_lock.cpp
#include "broker/bridge/link/bridge_lock.hpp"

#include <utility>

#include "broker/mqtt/decoder.hpp"
#include "broker/mqtt/encoder.hpp"

namespace naru::broker {
namespace {

constexpr Millis lock_retry{500};

}  // namespace

void BridgeLock::request() {
  const int fd = host_.connect_here(id_, {});
  if (fd < 0) return retry_after(lock_retry);
  stream_ = std::make_shared<BridgeStream>(context_, fd);
  stream_->start(*this, nullptr, {});
}

void BridgeLock::on_stream_open() {
  mqtt::Connect connect;
  connect.clean_start = true;
  connect.client_id = id_;
  Bytes packet;
  mqtt::encode(connect, packet);
  stream_->send(packet);
}

// Any packet other than a successful CONNACK precedes the end of the connection.
void BridgeLock::on_stream_bytes() {
  mqtt::Frame frame;
  if (is_held_ || mqtt::next_frame(stream_->received(), 0, frame) != mqtt::Framing::complete)
    return;
  mqtt::Connack connack;
  if (mqtt::decode_connack(frame, mqtt::Version::v5, connack) != mqtt::DecodeError::none) return;
  is_held_ = connack.reason == mqtt::ReasonCode::success;
  if (is_held_) return link_.start();
  link_.stand_by(connack.reason == mqtt::ReasonCode::server_busy);
}

void BridgeLock::on_stream_end(BytesView) {
  const bool was_held = std::exchange(is_held_, false);
  stream_.reset();
  if (was_held) link_.stand_by(false);
  retry_after(lock_retry);
}

void BridgeLock::retry_after(Duration pause) {
  timer_.expires_after(pause);
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error && !is_stopped_) request();
  });
}

void BridgeLock::stop() {
  is_stopped_ = true;
  timer_.cancel();
  if (stream_) std::exchange(stream_, nullptr)->finish({});
}

}  // namespace naru::broker
