// broker/services/firmware/copy_plan.hpp
//
// Compares the files of a cluster's nodes with the catalogue. Decides what this node copies, what
// it deletes, and what its status says.
//
// Pure functions.
#pragma once

#include <set>

#include "broker/firmware/directory_store.hpp"
#include "broker/services/firmware/copy_health.hpp"
#include "broker/services/firmware/firmware_catalogue.hpp"

namespace naru::broker {

struct CopyFacts {
  std::vector<FirmwareFile> catalogue;  // Includes the deleted files.
  FileSizes own;
  std::map<std::uint16_t, FileSizes> others;  // By member number, of those that have answered.
  std::set<Bytes> uploading;                  // The keys of this node's pending uploads.
  std::map<Bytes, Bytes> failures;            // By key: why this node's last copy has failed.
  bool needs_two_copies = false;
};

struct WantedCopy {
  FirmwareFile file;
  std::vector<std::uint16_t> sources;  // The members that have the file.
};

// Returns the files that this node lacks and another has. The newest is first, because its upload
// may be waiting for this copy.
std::vector<WantedCopy> wanted_copies(const CopyFacts& facts);
// Returns this node's files whose version is deleted, or is here under its listed key too. A file
// of an unknown version stays, so an empty or restored catalogue deletes no last copy.
std::vector<Bytes> obsolete_keys(const CopyFacts& facts);
CopyHealth judge_copies(const CopyFacts& facts);

}  // namespace naru::broker
