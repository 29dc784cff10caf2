// test/fuzz/replication_fuzz.cpp
//
// Goal: no replication frame and no row of the log is read out of bounds or trips a check. Method:
// the input is tried as a frame, as a leader's mail, as the first block of a stored log, as an
// entry that names payloads, as a clock probe, and as the manifest of a cluster's backup.

#include <cstddef>
#include <cstdint>

#include "broker/app/store/cluster_restore.hpp"
#include "broker/replication/apply/telemetry_run.hpp"
#include "broker/replication/host/beat_table.hpp"
#include "broker/replication/host/timed_blocks.hpp"
#include "broker/replication/log/log_rows.hpp"
#include "broker/session/peer/cluster_clock.hpp"
#include "storage/base/check.hpp"
#include "storage/base/tagged.hpp"
#include "storage/kv/mem_kv.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::broker {
namespace {

void as_frame(BytesView bytes) {
  TimedBlocks{bytes}.each([](BytesView encoded) {
    cluster::GroupId group = 0;
    peer::Message message;
    if (!peer::decode_message(encoded, group, message)) return false;
    NARU_CHECK(group < cluster::group_count);
    const auto* const beat = std::get_if<peer::Beat>(&message);
    return beat == nullptr || read_beat(*beat, [](cluster::GroupId id, peer::Message& row) {
             NARU_CHECK(id < cluster::group_count);
             Bytes read;  // Encoding it reads every slice.
             encode_variant(row, read);
           });
  });
}

void as_telemetry(BytesView bytes) {
  storage::Batch rows;
  rows.put(storage::Family::stream, storage::stream_key(0, "s", 9), bytes);
  const auto record = storage::RecordView::parse(bytes);
  if (TelemetryRun run; record && run.add(*record)) {
    storage::Record decoded;
    NARU_CHECK(storage::decode_record(bytes, decoded));
    run.write(rows);
  }
  storage::MemKv store;
  NARU_CHECK(store.commit(rows, storage::Durability::synced).has_value());
  const Bytes end = storage::stream_key(0, "s", 8);
  for (const auto at = storage::scan_unpacked(store, storage::Family::stream, {}, end); at->valid();
       at->next())
    NARU_CHECK(at->key() < end);
}

void as_log(BytesView bytes) {
  storage::Batch rows;
  rows.put(storage::Family::log, block_key(1), bytes);
  storage::MemKv store;
  NARU_CHECK(store.commit(rows, storage::Durability::synced).has_value());
  const auto logs = read_logs(store);
  NARU_CHECK(logs ? logs->next_block == 2 : logs.error().code == Errc::corrupt);
}

}  // namespace
}  // namespace naru::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru;
  const BytesView bytes{reinterpret_cast<const char*>(data), size};
  broker::as_frame(bytes);
  broker::as_log(bytes);
  broker::as_telemetry(bytes);
  std::set<Bytes> missing;
  NARU_CHECK(broker::PayloadPool{}.attach(bytes, missing) == nullptr);
  broker::ClusterClock clock{1, {{2, 0}}};
  NARU_CHECK(clock.receive(2, bytes, {{Millis{100}}, 1'700'000'000'000, 5}).empty() ||
             !clock.is_settled());
  if (const auto manifest = broker::ClusterManifest::parse(bytes))
    NARU_CHECK(broker::ClusterManifest::parse(manifest->text()).has_value());
  broker::peer::LeaderMessage message;
  static_cast<void>(broker::peer::decode_leader_message(bytes, message));
  cluster::Directory directory;
  static_cast<void>(cluster::decode_directory(bytes, directory));
  return 0;
}
