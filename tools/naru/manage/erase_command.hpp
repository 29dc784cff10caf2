// tools/naru/manage/erase_command.hpp
//
// `naru devices erase`. Used on the one thread of naru.
#pragma once

#include "tools/naru/cli/api_command.hpp"

namespace naru::tools {

void add_erase_command(CLI::App& devices, Invocation& invocation);

}  // namespace naru::tools
