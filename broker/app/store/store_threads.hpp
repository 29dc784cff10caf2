// broker/app/store/store_threads.hpp
//
// The threads that work on the store, so that no shard waits for the disk.
//
// Node creates them before any shard runs, and joins them after the shards are idle.
#pragma once

#include <unistd.h>

#include <memory>

#include <boost/asio/thread_pool.hpp>

#include "storage/base/log.hpp"
#include "storage/kv/committer.hpp"

namespace naru::broker {

struct StoreThreads {
  std::unique_ptr<storage::Committer> committer;
  std::unique_ptr<boost::asio::thread_pool> reader;  // Also runs the API's reloads.
  std::unique_ptr<boost::asio::thread_pool> copier;  // Takes backups.
};

// Exits with status 74 after an IO error. What the disk has lost is unknown, and only a new start
// reads what is really there.
[[noreturn]] inline void exit_on_store_failure(Errc why) {
  log(Severity::error, "commit_failed",
      {{"code", static_cast<unsigned>(why)},
       {"action", "narud exits and recovers at the next start"}});
  flush_log();
  ::_exit(74);
}

}  // namespace naru::broker
