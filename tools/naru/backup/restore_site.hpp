// tools/naru/backup/restore_site.hpp
//
// `naru backup restore`: makes an empty machine the node of a backup, or the first node of its
// cluster. If it fails before the data is complete, the machine's files are as before.
//
// Does blocking IO, and prints progress to stderr. Lives on the one thread of naru.
#pragma once

#include "tools/naru/backup/backup_source.hpp"
#include "tools/naru/cli/exit_code.hpp"

namespace naru::tools {

// An empty value was not given.
struct RestoreChoices {
  SourceChoices source;
  std::string backup, until, data, address;
};

Outcome restore_site(const Invocation& invocation, const RestoreChoices& choices);

}  // namespace naru::tools
