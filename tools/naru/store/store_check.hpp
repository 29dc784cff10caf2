// tools/naru/store/store_check.hpp
//
// Reads every row of a store that no broker has open, as a start would and beyond, and counts what
// this release cannot read.
//
// Edge: reads the RocksDB, and changes nothing in it.
// Lives on the one thread of naru. Bounded by: memory, which holds what a broker would hold.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "broker/session/state/recovery.hpp"
#include "storage/base/result.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/kv/rocks_look.hpp"

namespace naru::tools {

struct StoreFindings {
  std::uint64_t rows = 0;  // That were read, of all families.
  std::uint64_t sessions = 0, queued = 0, retained = 0;
  std::uint64_t journal_entries = 0, stream_records = 0;
  std::uint64_t missing = 0;     // Places in queues whose message the journal does not have.
  std::uint64_t unreadable = 0;  // Rows.
};

// Errc::invalid: there is no store. busy: a broker has it. corrupt, newer: as at its start.
Result<std::unique_ptr<storage::RocksLook>> open_store_at_rest(const std::string& data);
// Reads the lanes as a start does.
Result<broker::Recovered> load_lanes(const storage::KvStore& store,
                                     std::map<broker::LaneId, broker::LaneState>& lanes);
Result<StoreFindings> check_rows(const storage::KvStore& store);

}  // namespace naru::tools
