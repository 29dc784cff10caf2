// broker/sink/file/orphan_parts.hpp
//
// OrphanParts finds the unfinished files that other nodes have left in a sink's directory. Their
// offsets are committed, so no leader writes those records again, and a node that has a new or
// restored store has a new id. A file counts as left when its writer should long have finished it.
//
// Edge: files. Lives on the sink's thread. Owned by FileTarget.
#pragma once

#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "storage/base/clock.hpp"

namespace naru::broker {

class OrphanParts {
 public:
  // Takes the id of a file's writer.
  using MayAdopt = std::function<bool(std::string_view writer)>;

  // `stem` begins this node's file names. It ends with the node's id, after the last dash.
  OrphanParts(std::filesystem::path directory, std::string stem, Millis rotate_after,
              MayAdopt may_adopt);

  // Renames the files that are due to names of this node, and returns those. Of several nodes that
  // share the directory, only one succeeds.
  std::vector<std::filesystem::path> adopt(Instant now);

 private:
  void scan();
  bool is_foreign_part(const std::string& name) const;

  const std::filesystem::path directory_;
  const std::string stem_;
  const Millis idle_time_;
  const MayAdopt may_adopt_;
  Instant scan_at_{};
  std::vector<std::filesystem::path> foreign_;  // From the latest scan.
};

}  // namespace naru::broker
