// broker/net/socket/ready_set.hpp
//
// ReadySet tells a shard which of its sockets have input, or room for output. It has two epolls of
// its own, in which a socket stays from one message to the next, and which the event loop watches
// as two descriptors. Asio alone would register a socket anew for every wait: a system call a
// message, and memory for each that waits. They are two so that a subscriber with room is not told
// behind thousands of publishers with input: his queue would overflow meanwhile.
//
// Edge. Lives on one shard; owned by it, and its sockets outlive the turn in which they end.
// Bounded by: events_at_once; whoever is ready beyond that is told next.
#pragma once

#include <functional>

#include "broker/net/socket/socket.hpp"

namespace naru::broker {

class ReadySet {
 public:
  using OnReady = std::function<void(Socket&, Socket::Wait what)>;
  // on_ready: of each that is; after_all: once they all were told.
  ReadySet(boost::asio::io_context& context, OnReady on_ready, std::function<void()> after_all);

  void begin();
  // Until stop(), whenever there is what it waits for.
  void wait(Socket& socket, Socket::Wait what);
  void stop(Socket& socket, Socket::Wait what);

 private:
  Descriptor& epoll_of(Socket::Wait what) { return what == Socket::input ? input_ : room_; }
  void watch(Socket::Wait what);
  void tell(Socket::Wait what);

  Descriptor input_;
  Descriptor room_;
  OnReady on_ready_;
  std::function<void()> after_all_;
};

}  // namespace naru::broker
