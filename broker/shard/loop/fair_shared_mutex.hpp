// broker/shard/loop/fair_shared_mutex.hpp
//
// FairSharedMutex is a std::shared_mutex at which readers that come later do not pass a writer.
// glibc's lets them, so a writer waits for a moment without any reader, which may never come.
// Readers that a writer has kept waiting go in before the next writer: that much glibc does.
//
// Edge: any thread. Not recursive, for readers either.
// Source: the turnstile of Downey, The Little Book of Semaphores, 4.2; readers go through it only
// while a writer waits.
#pragma once

#include <atomic>
#include <mutex>
#include <shared_mutex>

namespace naru::broker {

class FairSharedMutex {
 public:
  void lock() {
    const std::lock_guard turn{turnstile_};
    writer_waits_.store(true, std::memory_order_relaxed);
    mutex_.lock();
    writer_waits_.store(false, std::memory_order_relaxed);
  }
  void unlock() { mutex_.unlock(); }

  void lock_shared() {
    if (writer_waits_.load(std::memory_order_relaxed)) {
      const std::lock_guard turn{turnstile_};
    }
    mutex_.lock_shared();
  }
  void unlock_shared() { mutex_.unlock_shared(); }

 private:
  std::shared_mutex mutex_;
  std::mutex turnstile_;
  std::atomic<bool> writer_waits_{false};  // Only says who is next; mutex_ alone excludes.
};

}  // namespace naru::broker
