// tools/naru/manage/ca_template_command.hpp
//
// Adds `naru ca template`.
#pragma once

#include "tools/naru/cli/api_command.hpp"

namespace naru::tools {

void add_ca_template_command(CLI::App& ca, Invocation& invocation);

}  // namespace naru::tools
