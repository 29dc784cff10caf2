// test/broker/net/socket/ready_set_test.cpp
//
// Goal: who has room for output is told before a crowd with input has had its turn. Method: the
// crowd is never read, and so is ready for ever; event descriptors stand for sockets.

#include "broker/net/socket/ready_set.hpp"

#include <sys/eventfd.h>

#include <list>

#include <catch2/catch.hpp>

#include "broker/net/socket/listener.hpp"

namespace naru::broker::ready_set_test {
namespace {

int always_ready() { return ::eventfd(1, EFD_CLOEXEC); }

TEST_CASE("who has room is told before all of a crowd with input", "[net]") {
  constexpr int crowd = 700;
  boost::asio::io_context context{1};
  int inputs = 0;
  bool has_room = false;
  ReadySet ready{context,
                 [&](Socket&, Socket::Wait what) {
                   what == Socket::input ? void(++inputs) : void(has_room = true);
                 },
                 [] {}};
  ready.begin();
  Listener listener;
  std::list<Socket> publishers;
  for (int i = 0; i < crowd; ++i) {
    ready.wait(publishers.emplace_back(always_ready(), listener), Socket::input);
  }
  Socket subscriber{always_ready(), listener};
  ready.wait(subscriber, Socket::room);
  while (!has_room && inputs < 10 * crowd) context.run_one();
  CHECK(has_room);
  CHECK(inputs < crowd);
}

TEST_CASE("who has stopped waiting for room still hears of input", "[net]") {
  boost::asio::io_context context{1};
  int inputs = 0;
  int rooms = 0;
  ReadySet ready{context,
                 [&](Socket&, Socket::Wait what) { ++(what == Socket::input ? inputs : rooms); },
                 [] {}};
  ready.begin();
  Listener listener;
  Socket socket{always_ready(), listener};
  ready.wait(socket, Socket::room);
  ready.wait(socket, Socket::input);
  ready.stop(socket, Socket::room);
  while (inputs < 3) context.run_one();
  CHECK(rooms == 0);
}

}  // namespace
}  // namespace naru::broker::ready_set_test
