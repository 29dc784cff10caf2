// broker/app/store/backup_firmware.hpp
//
// Copies the firmware files that a node keeps into a backup, and back:
//
//   the node's directory --> BACKUP/firmware --> DATA/firmware --> firmware_directory, if it is set
//
// A restore reads no configuration, so the start takes the last step.
//
// File IO. Any thread.
#pragma once

#include "broker/app/store/backup_files.hpp"

namespace naru::broker {

struct Config;

// Returns an empty string if the node keeps no firmware files.
std::string kept_firmware_directory(const Config& config);

// Links or copies the files of that directory into the backup, and returns them with checksums.
Result<backup_files::StoredFiles> back_up_firmware(const std::string& directory,
                                                   const std::filesystem::path& backup);
// Verifies the files, and copies them into the data directory.
Result<void> restore_firmware(const std::filesystem::path& backup,
                              const backup_files::StoredFiles& files,
                              const std::filesystem::path& data);
// Moves the data directory's files to firmware_directory. A start that is interrupted repeats it.
Result<void> move_firmware_to_its_directory(const Config& config);

}  // namespace naru::broker
