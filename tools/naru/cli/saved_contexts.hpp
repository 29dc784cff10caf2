// tools/naru/cli/saved_contexts.hpp
//
// The user's saved contexts. A context is a name for one broker's API address and its token. All
// are in one JSON file that only the user can read. No error quotes a value of that file.
//
// Edge: reads and writes the file. Lives on the one thread of naru.
#pragma once

#include <map>
#include <string>

#include "storage/base/result.hpp"

namespace naru::tools {

// Has either a URL or a socket. An empty member is not set.
struct SavedContext {
  std::string url, socket, token, cafile;
};

struct SavedContexts {
  std::map<std::string, SavedContext> by_name;
  std::string selected;  // Empty if none is selected.

  // The error lists the names that exist.
  Result<SavedContext> find(const std::string& name) const;
};

// Fails unless the name is valid and the context has one usable address.
Result<void> check_context(const std::string& name, const SavedContext& context);

// Returns no contexts if the user has no file.
Result<SavedContexts> load_contexts();
Result<void> save_contexts(const SavedContexts& contexts);

}  // namespace naru::tools
