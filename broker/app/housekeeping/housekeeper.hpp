// broker/app/housekeeping/housekeeper.hpp
//
// Housekeeper is the thread that does a node's periodic work: it checks memory and disk space,
// stores the time, applies stream retention, refreshes lookup tables, JWT keys and certificates,
// and trims the journal.
//
// Owned by Node, which starts it last and stops it first.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "broker/app/access/key_set_fetcher.hpp"
#include "broker/app/membership/cluster_membership.hpp"
#include "broker/app/pipeline/rule_book.hpp"
#include "broker/app/status/node_status.hpp"
#include "broker/app/store/journal_keeper.hpp"
#include "broker/app/store/node_clock.hpp"
#include "broker/app/store/store_threads.hpp"
#include "broker/app/watch/resource_watch.hpp"
#include "broker/calls/control.hpp"
#include "storage/base/rate_limit.hpp"

namespace naru::broker {

class Services;

class Housekeeper {
 public:
  Housekeeper(const Config& config, NodeClock& clock, NodeStore& store, const Shards& shards,
              RuleBook& rules, ResourceWatch& resources, Control& control,
              const ClusterMembership& membership, KeySetFetcher& key_sets, NodeStatus& status,
              Reloader& reloader, const StoreThreads& threads, Services& services)
      : config_(config),
        clock_(clock),
        store_(store),
        shards_(shards),
        rules_(rules),
        resources_(resources),
        control_(control),
        membership_(membership),
        key_sets_(key_sets),
        status_(status),
        reloader_(reloader),
        threads_(threads),
        services_(services),
        journal_(clock.system(), store, shards) {}

  void start();
  // Joins the thread. Does nothing if it was not started.
  void stop();
  // Wakes the thread if a check of the memory is due. Memory grows when shards work, so an idle
  // node checks it only in each round. Any thread.
  void on_shard_turn(Instant now);

 private:
  void run();
  // The work of each second. Rounds count from 1.
  void do_round(std::uint64_t round);
  void trim_journal(std::uint64_t round, bool is_short);
  ClockKeeper::Round read_clocks(std::uint64_t round) const;
  Duration wall_lead() const;  // Of the wall clock over the monotonic one.
  void store_clock(std::uint64_t round);
  void watch_clock(std::uint64_t round);
  void store_clock_trust(std::uint64_t round);

  const Config& config_;
  NodeClock& clock_;
  NodeStore& store_;
  const Shards& shards_;
  RuleBook& rules_;
  ResourceWatch& resources_;
  Control& control_;
  const ClusterMembership& membership_;
  KeySetFetcher& key_sets_;
  NodeStatus& status_;
  Reloader& reloader_;
  const StoreThreads& threads_;
  Services& services_;
  JournalKeeper journal_;
  RateLimit flush_lines_{Seconds{600}};
  ClockKeeper::Shards clock_shards_;
  bool is_clock_off_ = false;  // As last logged.
  Duration wall_lead_{};       // As of the last round.
  std::mutex mutex_;
  std::condition_variable stop_signal_;
  struct {
    bool is_stopping = false, has_new_lead = false, wants_memory_check = false;
  } signals_;  // Guarded by mutex_.
  // Set by each check; never() once a shard has asked for the next.
  std::atomic<Instant> memory_check_due_{Instant::never()};
  std::thread thread_;
};

}  // namespace naru::broker
