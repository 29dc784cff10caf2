// tools/naru/manage/tags_command.hpp
//
// `naru devices tags` and `naru devices import-tags`.
//
// Used on the one thread of naru.
#pragma once

#include "tools/naru/cli/api_command.hpp"

namespace naru::tools {

// Returns arguments of the form KEY=VALUE as an object.
Result<Json> parse_tag_arguments(const std::vector<std::string>& arguments);
void add_tags_commands(CLI::App& devices, Invocation& invocation);

}  // namespace naru::tools
