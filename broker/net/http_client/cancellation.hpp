// broker/net/http_client/cancellation.hpp
//
// Cancellation ends the blocking calls of other threads, which poll its descriptor beside their
// sockets. It cannot be reset. Any thread.
#pragma once

#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>

namespace naru::broker {

class Cancellation {
 public:
  Cancellation() = default;
  ~Cancellation() { ::close(fd_); }
  Cancellation(const Cancellation&) = delete;
  Cancellation& operator=(const Cancellation&) = delete;

  void cancel() {
    is_cancelled_ = true;
    ::eventfd_write(fd_, 1);
  }
  bool is_cancelled() const { return is_cancelled_; }
  // Readable after cancel(). It is -1, which poll() ignores, if the process had no descriptor left.
  // So a caller also checks is_cancelled() several times a second.
  int fd() const { return fd_; }

 private:
  const int fd_ = ::eventfd(0, EFD_CLOEXEC);
  std::atomic<bool> is_cancelled_{false};
};

}  // namespace naru::broker
