// tools/naru/store/restore_result.hpp
//
// Tells the operator what a restore has held, lost and replayed, for every command that restores.
//
// Writes to stderr.
#pragma once

#include "broker/app/store/backup.hpp"

namespace naru::tools {

// `data` is the data directory that the restore has filled.
void print_restore_result(const broker::BackupFacts& restored, const std::string& data);

}  // namespace naru::tools
