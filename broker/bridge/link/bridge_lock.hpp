// broker/bridge/link/bridge_lock.hpp
//
// BridgeLock runs a bridge only while this node holds the bridge's lock in the cluster. The lock is
// a local MQTT connection, so it ends with its node, and when its lane has no leader there.
//
// Used on the bridges' thread. Owned by Bridges; the link and the host must outlive it.
#pragma once

#include "broker/bridge/link/bridge_link.hpp"

namespace naru::broker {

class BridgeLock final : private BridgeStreamOwner {
 public:
  BridgeLock(boost::asio::io_context& context, BridgeHost& host, BridgeLink& link, Bytes lock_id)
      : context_(context), host_(host), link_(link), id_(std::move(lock_id)), timer_(context) {}

  void start() { request(); }
  void stop();

 private:
  void request();
  void retry_after(Duration pause);

  void on_stream_open() override;
  void on_stream_bytes() override;
  void on_stream_end(BytesView why) override;

  boost::asio::io_context& context_;
  BridgeHost& host_;
  BridgeLink& link_;
  const Bytes id_;
  std::shared_ptr<BridgeStream> stream_;
  boost::asio::steady_timer timer_;
  bool is_held_ = false;
  bool is_stopped_ = false;
};

}  // namespace naru::broker
