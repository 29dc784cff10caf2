naru_library(naru_base
  SOURCES
    base/base64.cpp
    base/clock.cpp
    base/crc32c.cpp
    base/deadlines.cpp
    base/log.cpp
    base/metrics.cpp
    base/options.cpp
    base/packed_map.cpp
    base/rate_limit.cpp
    base/rng.cpp
  EXTERNAL spdlog::spdlog Threads::Threads)

naru_library(naru_kv
  SOURCES
    kv/commit_batch.cpp
    kv/committer.cpp
    kv/fault_kv.cpp
    kv/mem_kv.cpp
  DEPENDS naru_base Threads::Threads
  PARSE ${PARSED_ONCE})

# The only code that sees RocksDB.
naru_library(naru_rocks EDGE
  SOURCES
    kv/rocks_kv.cpp
    kv/rocks_kv_filter.cpp
    kv/rocks_kv_open.cpp
    kv/rocks_kv_spare.cpp
    kv/rocks_kv_sweep.cpp
    kv/rocks_look.cpp
  DEPENDS naru_kv
  EXTERNAL ${ROCKSDB_LIBRARY})

# Tests only: a file system that forgets what was not synced.
naru_library(naru_power_loss EDGE
  SOURCES kv/power_loss_fs.cpp
  DEPENDS naru_rocks
  EXTERNAL ${ROCKSDB_LIBRARY})

naru_library(naru_tables
  SOURCES
    tables/clock_row.cpp
    tables/horizon.cpp
    tables/journal.cpp
    tables/lane_reader.cpp
    tables/message.cpp
    tables/meta.cpp
    tables/record_times.cpp
    tables/records.cpp
    tables/schema.cpp
  DEPENDS naru_kv)
