// tools/naru/cluster/file_changes.hpp
//
// FileChanges writes the files of a SetupPlan, and can undo that. Each file is replaced atomically.
// A file that it replaces stays beside the new one, with a suffix.
//
// Does file IO. Lives on the one thread of naru.
#pragma once

#include <filesystem>
#include <vector>

#include <sys/types.h>

#include "broker/config/join/setup_plan.hpp"

namespace naru::tools {

class FileChanges {
 public:
  // Only the caller and `group`, which is narud's, can read what is written.
  FileChanges(gid_t group, std::string suffix) : group_(group), suffix_(std::move(suffix)) {}

  // Call undo() after an error too.
  Result<void> apply(const broker::SetupPlan& plan);
  // Prints each file that it cannot put back.
  void undo();
  bool empty() const { return changes_.empty(); }
  void print_summary() const;

 private:
  struct Change {
    std::filesystem::path path;
    std::filesystem::path earlier;  // Empty if the path is new.
    bool is_directory = false;
  };

  Result<void> make_directory(const std::filesystem::path& path);
  Result<void> write(const std::filesystem::path& path, BytesView content);
  Result<void> share(const std::filesystem::path& path, mode_t mode) const;

  gid_t group_;
  std::string suffix_;
  std::vector<Change> changes_;  // Oldest first.
};

}  // namespace naru::tools
