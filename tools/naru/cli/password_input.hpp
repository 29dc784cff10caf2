// tools/naru/cli/password_input.hpp
//
// Reads a new password without showing it.
//
// Edge: the terminal and standard input. Lives on the one thread of naru.
#pragma once

#include <string>

#include "storage/base/result.hpp"

namespace naru::tools {

// Asks once on a terminal. Otherwise it reads the first line.
std::string read_secret(const char* question);

// Asks twice on a terminal, so that a typing error is noticed. Otherwise it reads the first line.
Result<std::string> read_password();

}  // namespace naru::tools
