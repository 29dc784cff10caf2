// broker/app/store/background_job.hpp
//
// BackgroundJob runs one function at a time on a thread of its own. The destructor cancels the
// function and waits for it, so the job must be the last member of its owner.
//
// Used on one thread. While is_running() is false, that thread can use what the function uses.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <future>

namespace naru::broker {

class BackgroundJob {
 public:
  ~BackgroundJob() { cancel(); }

  // Returns when the function has ended. No other one may be started afterwards.
  void cancel() {
    is_cancelled = true;
    if (result_.valid()) result_.wait();
  }

  bool is_running() const {
    return result_.valid() &&
           result_.wait_for(std::chrono::seconds{0}) != std::future_status::ready;
  }
  // REQUIRES: it is not running.
  void start(std::function<void()> work) {
    result_ = std::async(std::launch::async, std::move(work));
  }

  std::atomic<bool> is_cancelled{false};  // Set by cancel(). The function must end soon.

 private:
  std::future<void> result_;
};

}  // namespace naru::broker
