// tools/naru/manage/device_list.hpp
//
// Reads the argument of --list: CSV as in broker/text/device_ids.hpp, or the output of
// `naru campaign results` in any of its shapes.
//
// Reads the file at once, on the one thread of naru. Linear in the size of the file.
#pragma once

#include <string>

#include "storage/base/result.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {

// Returns an array of the ids, in the order of the file. The path "-" is standard input, which can
// be read only once. An error names the file, and the line that is at fault.
Result<Json> read_device_list(const std::string& path);

}  // namespace naru::tools
