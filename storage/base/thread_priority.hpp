// storage/base/thread_priority.hpp
//
// Makes a thread give way to those that answer clients. A thread cannot raise its priority again,
// and a refusal of the kernel is ignored. Any thread.
#pragma once

#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <future>

namespace naru {

// The thread keeps a share of a busy core, and can delay a thread that wakes up by one time slice.
// Linux derives its IO priority from the niceness too.
inline void lower_thread_priority(int niceness) {
  ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), niceness);
}

// Any other thread that wakes up takes the core at once. Only for work that nobody waits for,
// because the thread gets very little of a busy machine.
inline void make_thread_idle() {
  const sched_param no_priority{};
  ::pthread_setschedparam(::pthread_self(), SCHED_IDLE, &no_priority);
}

// Returns work(), which runs on a new thread after make_thread_idle().
template <class Work>
auto run_on_idle_thread(const Work& work) {
  const auto run = [&work] {
    make_thread_idle();
    return work();
  };
  return std::async(std::launch::async, run).get();
}

}  // namespace naru
