// broker/backup/object_store.hpp
//
// ObjectStore keeps bytes under names such as a/b/c, in a directory or below a prefix of a bucket.
//
// Each call blocks. One thread at a time, except for cancel().
#pragma once

#include <memory>
#include <vector>

#include "broker/config/backup_config.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

class ObjectStore {
 public:
  virtual ~ObjectStore() = default;
  // The object appears whole or not at all, and is durable afterwards.
  virtual Result<void> put(const Bytes& name, BytesView content) = 0;
  virtual Result<Bytes> get(const Bytes& name) = 0;  // Errc::not_found if it is missing.
  // Returns the last parts of the names of the folder's objects and folders, in any order. `folder`
  // is empty, or ends with a slash.
  virtual Result<std::vector<Bytes>> list(const Bytes& folder) = 0;
  virtual Result<void> erase(const Bytes& name) = 0;  // A missing object is no error.
  virtual void cancel() {}                            // Ends the call of another thread.
};

// Both touch nothing yet.
std::unique_ptr<ObjectStore> open_directory_objects(const Bytes& directory);
Result<std::unique_ptr<ObjectStore>> open_bucket_objects(const BackupConfig& config);

}  // namespace naru::broker
