naru_library(base APART log.cpp USES OpenSSL::Crypto spdlog::spdlog Threads::Threads)

set(FOR_TESTS fault_kv.cpp power_loss_fs.cpp)
naru_library(kv EXCEPT ${FOR_TESTS} USES ${ROCKSDB_LIBRARY})
naru_library(tables USES ${LZ4_LIBRARY} ${ZSTD_LIBRARY})

# For tests: a store that fails on demand, and a file system that loses unsynced data.
list(TRANSFORM FOR_TESTS PREPEND kv/)
add_library(storage_kv_models STATIC ${FOR_TESTS})
target_link_libraries(storage_kv_models PUBLIC storage_kv PRIVATE ${ROCKSDB_LIBRARY})
target_precompile_headers(storage_kv_models REUSE_FROM pch_standard)
