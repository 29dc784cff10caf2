// tools/naru/backup/site_files.hpp
//
// Decides where a restore writes the configuration of a backup, and the files that it names.
//
// A machine whose configuration has no section `backup` gets them as a joining machine does. A
// configuration with that section is the operator's own: it stays as it is, and so does every
// other file that exists. The backup's version of such a file becomes NAME.from-backup.
//
// Reads files. Lives on the one thread of naru.
#pragma once

#include "broker/config/join/setup_plan.hpp"
#include "tools/naru/backup/backup_source.hpp"

namespace naru::tools {

// `address` is the command line's choice for the first node of a cluster, or empty.
Result<broker::SetupPlan> plan_site_files(const OpenedSource& source, BytesView site_files,
                                          const std::string& data, const std::string& address);

}  // namespace naru::tools
