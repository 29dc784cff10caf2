// storage/tables/stream_packs.hpp
//
// A pack is one row that holds consecutive records of a lane's stream. Each replica packs in its
// own way.
//
//   key     that of its last record, so a seek finds it and a trim erases only whole packs
//   value   2 for LZ4 or 3 for zstd, the number of records, and compressed: the row of each
//           record with its length
//
// A packed row of state changes is a zero byte, with which no change begins, and a zstd frame.
//
// Reads through KvStore only. Any thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include "storage/kv/kv_store.hpp"
#include "storage/tables/compression.hpp"

namespace naru::storage {

struct StreamRecordKey {
  std::uint16_t lane = 0;
  BytesView stream;
  std::uint64_t offset = 0;
  // Returns nothing for any other key of Family::stream.
  static std::optional<StreamRecordKey> parse(BytesView key);
};

bool is_state_changes_key(Family family, BytesView key);
// Returns the row for these state changes.
Bytes pack_state_changes(BytesView changes);

// Writes the records of one stream of one lane. The arguments must outlive it.
class StreamPacker {
 public:
  // Before compression. Reading one record decompresses its whole pack.
  static constexpr std::size_t pack_bytes = std::size_t{8} << 10;

  StreamPacker(Batch& rows, std::uint16_t lane, BytesView stream,
               std::size_t bytes_max = pack_bytes)
      : rows_(rows), last_{lane, stream}, bytes_max_(bytes_max) {}

  // `fields` is an encoded StreamRow without its version.
  void add(std::uint64_t offset, BytesView fields);
  // Call after the last record.
  void flush();

 private:
  Batch& rows_;
  StreamRecordKey last_;
  const std::size_t bytes_max_;
  Bytes plain_;
  std::uint64_t count_ = 0;
};

// As KvStore::scan(), but returns a row for each record of a pack, and plain state changes. A
// malformed pack is returned as it is, and no decoder of rows accepts it.
std::unique_ptr<KvIterator> scan_unpacked(const KvStore& store, Family family, BytesView from,
                                          BytesView to);
// As KvStore::get(), for the key of a stream record.
Result<std::optional<Bytes>> get_unpacked(const KvStore& store, BytesView key);

// Returns the new row of a record, or nothing to keep it.
using RecordRewrite = std::function<std::optional<Bytes>(std::uint64_t offset, BytesView row)>;
// Rewrites the plain row or pack that is stored at offset `last`. Returns nothing if no record has
// changed, or if the pack is malformed.
std::optional<Bytes> rewrite_records(std::uint64_t last, BytesView value,
                                     const RecordRewrite& rewrite);

}  // namespace naru::storage
