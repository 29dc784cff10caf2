// broker/services/backup/low_priority.hpp
//
// Makes the threads of a backup give way to those that answer clients. Any thread.
#pragma once

#include <sys/resource.h>
#include <unistd.h>

namespace naru::broker {

// Linux derives the thread's IO priority from this too. A still lower priority would starve a
// checkpoint on a busy machine, while the cluster pauses its wills for it.
inline void lower_thread_priority() {
  constexpr int backup_niceness = 10;
  ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), backup_niceness);
}

}  // namespace naru::broker
