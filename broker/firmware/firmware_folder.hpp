// broker/firmware/firmware_folder.hpp
#pragma once

namespace naru::broker {

// Holds the firmware files in a data directory and in a backup.
inline constexpr const char* firmware_folder = "firmware";

}  // namespace naru::broker
