// broker/net/socket/socket.hpp
//
// Socket is one connection as its shard's event loop sees it.
//
// Edge data. Lives on one shard; owned by it.
// Bounded by: unread holds at most what one read brings and what the core has left before.
#pragma once

#include <unistd.h>

#include <memory>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>

#include "broker/mqtt/routing/place.hpp"
#include "broker/net/socket/channel.hpp"

namespace naru::broker {

using Executor = boost::asio::io_context::executor_type;
using Descriptor = boost::asio::posix::basic_stream_descriptor<Executor>;

struct Socket {
  enum Wait : std::uint8_t { input = 1, room = 2 };

  Socket(int its_fd, Listener& its_listener) : fd(its_fd), listener(its_listener) {}
  ~Socket() { close(); }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  bool is_open() const { return fd >= 0; }
  int release() { return std::exchange(fd, -1); }
  void close() {
    waits = 0;
    if (is_open()) ::close(release());
  }

  int fd;                  // -1: closed, or another shard's.
  std::uint8_t waits = 0;  // Of Wait. Changed by ReadySet.
  bool closing = false;
  bool parting = false;      // See Shard::part().
  bool turned_away = false;  // A limit keeps it out: it counts nowhere, and is told why.
  Listener& listener;
  std::unique_ptr<Channel> channel;  // Null: MQTT straight over the socket.
  ConnectionId id = 0;
  std::unique_ptr<Bytes> unread;  // MQTT's bytes. Null: there are none.
  Instant closing_since;
};

}  // namespace naru::broker
