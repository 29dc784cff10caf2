// broker/app/data_directory.hpp
//
// Creates the data directory, and keeps other narud processes out of it. The store's own lock
// comes too late for that: a new node joins its cluster before it has a store.
//
// Does IO. Called on the main thread.
#pragma once

#include <string>

#include "storage/base/result.hpp"

namespace naru::broker {

// The lock lasts until the process ends, and needs no file.
Result<void> lock_data_directory(const std::string& path);

}  // namespace naru::broker
