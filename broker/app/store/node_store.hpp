// broker/app/store/node_store.hpp
//
// NodeStore opens the data directory and says who the node is: the RocksDB in it, the horizon of
// its journal, the incarnation of this start, and where store time goes on.
//
// Edge. Made at start by one thread; later read by all. Owned by Node.
//
//   look_at_store()   `look` is there; who the node is has been read, nothing has been changed
//   recovery          reads through `look`
//   take_store()      `kv` is there, `look` is gone; from here on damage is a failure at run time
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "broker/app/store/boot_log.hpp"
#include "broker/app/store/log_guard.hpp"
#include "broker/app/store/rollback.hpp"
#include "broker/app/store/store_damage.hpp"
#include "broker/config/config.hpp"
#include "broker/fleet/erasure/erasing_store.hpp"
#include "broker/start/clock_keeper.hpp"
#include "storage/kv/page_store.hpp"
#include "storage/kv/rocks_kv.hpp"
#include "storage/kv/torn_tail.hpp"
#include "storage/tables/horizon.hpp"
#include "storage/tables/meta.hpp"
#include "storage/tables/packing_store.hpp"

namespace naru::broker {

inline constexpr const char* repaired_mark = ".before-repair-";  // In the name of an old store.

// What an earlier configuration of a bridge has left in sessions.
struct BridgeRemains {
  std::vector<Bytes> kept_filters;           // Of its session here, those of now with them.
  std::vector<Bytes> former_remote_filters;  // Of no line now; the remote broker may have them.
};

// What look_at_store() has found in the write-ahead log.
struct LogDamage {
  bool has_lost_writes = false;               // They were synced, and the log no longer has them.
  std::vector<storage::TornTail> torn_tails;  // take_store() sets them aside.
};

struct NodeStore {
  storage::Horizon horizon;
  std::unique_ptr<storage::PageStore> page_store;  // For long queues, ended commands and dates.
  mutable StoreDamage damage;                      // Readers report to it.
  LogGuard log_guard;
  struct {
    ErasureIndex index;
    std::unique_ptr<ErasingStore> kv;  // The store, for the committer and the readers of streams.
    std::atomic<bool> is_scrub_overdue{false};  // Set by Scrubber, until a scrub succeeds.
  } erasures;
  std::unique_ptr<storage::KvStore> read_only;
  std::unique_ptr<storage::PackingStore> look;  // Of `read_only`.
  std::unique_ptr<storage::RocksKv> kv;
  std::unique_ptr<storage::PackingStore> rows;  // Of `kv`, which can lack the newest records.
  storage::Batch first_rows;                    // What take_store() writes.
  std::uint64_t missing_messages = 0;           // Of queues, as the start has found.
  std::uint64_t journal_end_at_start = 0;       // The highest number that the start has found.
  storage::NodeRow node;
  LastRun last_run;
  LogDamage log_damage;
  mutable BootLog boots;    // Bridges report the time of their remote brokers to it.
  Bytes secret;             // One for all nodes of a cluster.
  storage::ClockRow clock;  // How the wall clock went; later the housekeeper's.
  ClockKeeper clock_keeper{last_run, clock};
  bool is_marked_deferred = false;     // Set by admit_deferred(); never cleared.
  std::vector<std::string> problems;   // For `naru status`.
  std::vector<std::string> set_aside;  // Corrupt stores, of this start and of earlier ones.
  // Of no `connection` section any more, with a session here when the node started.
  std::vector<storage::BridgesRow::Bridge> former_bridges;
  std::vector<BridgeRemains> bridge_remains;  // By bridge of the configuration.
};

// The RocksDB options of a configuration; test builds put their file system in.
storage::RocksOptions rocks_options(const Config& config, NodeStore& store);

// After a failure of either the files are as they were. Errc::corrupt: answer_corruption().
Result<void> look_at_store(const Config& config, const Clock& clock, bool has_replicas,
                           NodeStore& store, const std::shared_ptr<void>& file_system);
Result<void> take_store(const Config& config, NodeStore& store,
                        const std::shared_ptr<void>& file_system);

// Returns true if the node's configuration and format let it defer writes.
bool can_defer_writes(const Config& config);
// Returns true if the batch may be deferred. Before the first batch whose loss would make a start
// reuse offsets or trust old values, it marks the data directory. On the thread that commits.
bool admit_deferred(const Config& config, NodeStore& store, const storage::Batch& batch);

// What to do where a start has found damage: an error with the remedies, or, where the
// configuration says so, the store is set aside under a dated name, and another start finds none.
// `has_replicas` means that other nodes will refill this one. REQUIRES: nobody has the store open.
Result<void> answer_corruption(const Config& config, const Clock& clock, const Error& found,
                               bool has_replicas);

// Makes the next start find the store corrupt, although it does not read every row.
Result<void> mark_damaged(const Config& config, const std::string& reason);

// A sentence for each store that is still where it was set aside: moving it away acknowledges it.
std::vector<std::string> describe_set_aside(const NodeStore& store, bool has_replicas);
// The same for the old stores that `naru store repair` has kept.
std::vector<std::string> describe_repaired(const Config& config);

// True where the kernel's clock is synchronised.
bool is_clock_synchronised();

}  // namespace naru::broker
