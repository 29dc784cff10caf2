// storage/kv/rocks_kv_errors.cpp
//
// How the store goes on after a flush or a compaction has failed.

#include <rocksdb/listener.h>
#include <chrono>
#include <thread>

#include "storage/kv/rocks_kv_parts.hpp"

namespace naru::storage {
namespace {

class ErrorListener final : public rocksdb::EventListener {
 public:
  explicit ErrorListener(const Upkeep& upkeep) : upkeep_(upkeep) {}

  // A compaction that finds no space has changed nothing, so its error is cleared. RocksDB would
  // wait for as much space as it had planned with, and refuse to resume a failed flush until then.
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    if (reason != rocksdb::BackgroundErrorReason::kCompaction) return;
    if (!error->IsNoSpace()) return;
    *error = rocksdb::Status::OK();
    // RocksDB repeats it a second later, which would wear the disk out.
    for (int pauses = 0; pauses < 100 && upkeep_.waiting == 0; ++pauses)
      std::this_thread::sleep_for(std::chrono::milliseconds{100});
  }

  // The next commit resumes a failed flush. RocksDB's own attempts would be in its way.
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status,
                            bool* automatic) override {
    *automatic = false;
  }

 private:
  const Upkeep& upkeep_;
};

}  // namespace

std::shared_ptr<rocksdb::EventListener> make_error_listener(const Upkeep& upkeep) {
  return std::make_shared<ErrorListener>(upkeep);
}

}  // namespace naru::storage
