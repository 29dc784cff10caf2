#include "broker/net/socket/ready_set.hpp"

#include <sys/epoll.h>

#include <array>
#include <utility>

#include "storage/base/check.hpp"

namespace naru::broker {

namespace {

constexpr std::size_t events_at_once = 256;

int new_epoll() {
  const int fd = ::epoll_create1(EPOLL_CLOEXEC);
  NARU_CHECK(fd >= 0);
  return fd;
}

}  // namespace

ReadySet::ReadySet(boost::asio::io_context& context, OnReady on_ready,
                   std::function<void()> after_all)
    : input_(context, new_epoll()),
      room_(context, new_epoll()),
      on_ready_(std::move(on_ready)),
      after_all_(std::move(after_all)) {}

void ReadySet::begin() {
  watch(Socket::input);
  watch(Socket::room);
}

void ReadySet::watch(Socket::Wait what) {
  epoll_of(what).async_wait(Descriptor::wait_read,
                            [this, what](const boost::system::error_code& error) {
                              if (error) return;
                              tell(what);
                              watch(what);
                            });
}

void ReadySet::wait(Socket& socket, Socket::Wait what) {
  if ((socket.waits & what) != 0 || !socket.is_open()) return;
  epoll_event event{};
  event.events = what == Socket::input ? EPOLLIN : EPOLLOUT;
  event.data.ptr = &socket;
  NARU_CHECK(::epoll_ctl(epoll_of(what).native_handle(), EPOLL_CTL_ADD, socket.fd, &event) == 0);
  socket.waits = static_cast<std::uint8_t>(socket.waits | what);
}

// Who waits for nothing is in no epoll: it would go on telling of a broken connection.
void ReadySet::stop(Socket& socket, Socket::Wait what) {
  if ((socket.waits & what) == 0 || !socket.is_open()) return;
  NARU_CHECK(::epoll_ctl(epoll_of(what).native_handle(), EPOLL_CTL_DEL, socket.fd, nullptr) == 0);
  socket.waits = static_cast<std::uint8_t>(socket.waits & ~unsigned{what});
}

void ReadySet::tell(Socket::Wait what) {
  std::array<epoll_event, events_at_once> events;
  const int count = ::epoll_wait(epoll_of(what).native_handle(), events.data(), events_at_once, 0);
  for (int i = 0; i < count; ++i) {
    Socket& socket = *static_cast<Socket*>(events[static_cast<std::size_t>(i)].data.ptr);
    if ((socket.waits & what) != 0) on_ready_(socket, what);
  }
  after_all_();
}

}  // namespace naru::broker
