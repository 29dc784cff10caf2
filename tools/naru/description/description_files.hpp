// tools/naru/description/description_files.hpp
//
// Reads and writes the files of a description.
//
// Edge: uses files and standard input. Lives on the one thread of naru.
#pragma once

#include "tools/naru/description/description.hpp"

namespace naru::tools {

// Each path is a file, a directory, or "-" for standard input. Of a directory and its
// subdirectories, only the files *.json are read, and nothing hidden. Fails if a path describes no
// kind of definition.
Result<Description> read_description(const std::vector<std::string>& paths);

// Writes a file for each kind, such as rules.json, and returns their paths. Fails before the first
// write if a file of such a name is not a description.
Result<std::vector<std::string>> write_description(const Description& description,
                                                   const std::string& directory);

}  // namespace naru::tools
