// storage/tables/stream_scan.hpp
//
// Reads a range of one lane's stream records in steps, so that the thread can do other work between
// them.
//
// Reads through KvStore only, which must return a row for each record of a pack. Any thread.
#pragma once

#include <functional>

#include "storage/tables/stream_packs.hpp"
#include "storage/tables/stream_records.hpp"

namespace naru::storage {

// Visits about 1 MiB of records, and leaves out malformed ones. Returns the offset at which the
// next step begins, or `end`.
Result<std::uint64_t> scan_stream_step(
    const KvStore& store, StreamRecordKey from, std::uint64_t end,
    const std::function<void(std::uint64_t offset, StreamRow& row)>& visit);

}  // namespace naru::storage
