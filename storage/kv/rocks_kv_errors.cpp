// storage/kv/rocks_kv_errors.cpp
//
// How the store goes on after a read, a flush or a compaction has failed.

#include <rocksdb/listener.h>
#include <algorithm>
#include <chrono>
#include <thread>

#include "storage/kv/rocks_kv_parts.hpp"

namespace naru::storage {
namespace {

class ErrorListener final : public rocksdb::EventListener {
 public:
  explicit ErrorListener(Upkeep& upkeep) : upkeep_(upkeep) {}

  // A compaction that finds damage or no space has changed nothing, so its error is cleared.
  // RocksDB would stop all writes for the first. For the second it would wait for as much space as
  // it had planned with, and refuse to resume a failed flush until then.
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    if (reason != rocksdb::BackgroundErrorReason::kCompaction) return;
    if (!error->IsNoSpace()) {
      const std::string text = error->ToString();
      const bool is_of_read = error->IsCorruption() ||
                              text.find("While pread") != std::string::npos ||
                              text.find("for random read") != std::string::npos;
      if (!is_of_read) return;
      const ReadError failed{ReadError::kind_of(text), text};
      if (failed.kind != ReadError::Kind::other) upkeep_.has_met_damage = true;
      if (upkeep_.on_read_error) upkeep_.on_read_error(failed);
    }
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
  Upkeep& upkeep_;
};

}  // namespace

std::shared_ptr<rocksdb::EventListener> make_error_listener(Upkeep& upkeep) {
  return std::make_shared<ErrorListener>(upkeep);
}

ReadError::Kind ReadError::kind_of(std::string_view text) {
  const auto has = [text](const char* part) { return text.find(part) != std::string_view::npos; };
  if (!has("Corruption") && !has("Input/output error") && !has("No such file")) return Kind::other;
  return has(".sst") ? Kind::damaged_table : Kind::damaged_blob;
}

ErrorOf RocksKv::Parts::reporter(Family which) const {
  return [this, which](const rocksdb::Status& status, const char* what, BytesView key) {
    const std::string text = status.ToString();
    if (upkeep.on_read_error)
      upkeep.on_read_error({ReadError::kind_of(text), text, which, Bytes{key}});
    return to_error(status, what);
  };
}

// Level 0 can grow until the damage is repaired, and RocksDB would make commits wait for ever.
void RocksKv::Parts::stop_awaiting_compactions() {
  awaits_compactions = !std::ranges::all_of(families, [this](rocksdb::ColumnFamilyHandle* each) {
    return db
        ->SetOptions(each, {{"level0_slowdown_writes_trigger", "1000000"},
                            {"level0_stop_writes_trigger", "1000000"},
                            {"soft_pending_compaction_bytes_limit", "0"},
                            {"hard_pending_compaction_bytes_limit", "0"}})
        .ok();
  });
}

}  // namespace naru::storage
