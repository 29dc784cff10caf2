// broker/app/store/restored_data.hpp
//
// `naru backup restore` builds a whole data directory inside the real one, on which an empty node
// may be running. It names the result `restored.ready` once that is complete. Whoever next holds
// the lock of the data directory while no node runs moves its content into place.
//
// File IO, on the thread that starts the node or on that of naru.
#pragma once

#include <filesystem>

#include "storage/base/result.hpp"

namespace naru::broker {

inline constexpr const char* restored_data_name = "restored.ready";

// Does nothing without a `restored.ready` directory. What it replaces stays in before-restore,
// since a client may have reached the empty node meanwhile. After a crash, a second call completes
// it.
Result<void> adopt_restored_data(const std::filesystem::path& data);

}  // namespace naru::broker
