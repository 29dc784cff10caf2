// tools/naru/backup/backup_command.hpp
//
// `naru backup list`, `now` and `restore`. See tools/naru/cli/commands.hpp.
#pragma once

#include "tools/naru/cli/commands.hpp"

namespace naru::tools {

void add_backup_command(CLI::App& app, Invocation& invocation);

}  // namespace naru::tools
