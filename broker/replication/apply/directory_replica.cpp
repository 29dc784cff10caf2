// broker/replication/apply/directory_replica.cpp
#include "broker/replication/apply/directory_replica.hpp"

#include <utility>

#include "broker/replication/log/log_rows.hpp"

namespace naru::broker {
namespace {

class OneChunk final : public SnapshotSource {
 public:
  explicit OneChunk(Bytes chunk) : chunk_(std::move(chunk)) {}
  Result<Bytes> read(std::size_t) override { return std::exchange(chunk_, {}); }
  bool is_at_end() const override { return chunk_.empty(); }

 private:
  Bytes chunk_;
};

}  // namespace

bool DirectoryReplica::prepare_entry(BytesView data, StoreMillis) {
  cluster::Directory directory;
  if (!cluster::decode_directory(data, directory)) return false;
  prepared_ = std::move(directory);
  return true;
}

bool DirectoryReplica::prepare_chunk(BytesView chunk, const storage::TimeShift&) {
  return chunk.empty() || prepare_entry(chunk, 0);
}

void DirectoryReplica::write(std::vector<storage::CommitUnit>& units) const {
  if (!prepared_) return;
  units.emplace_back().rows.put(storage::Family::log, directory_key,
                                cluster::encode_directory(*prepared_));
}

void DirectoryReplica::apply(std::span<const storage::CommitOutcome>) {
  if (!prepared_) return;
  on_applied_(applied_.emplace(std::move(*prepared_)));
  prepared_.reset();
}

std::shared_ptr<SnapshotSource> DirectoryReplica::open_snapshot() {
  return std::make_shared<OneChunk>(applied_ ? cluster::encode_directory(*applied_) : Bytes{});
}

}  // namespace naru::broker
