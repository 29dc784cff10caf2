// broker/backup/backup_destination.hpp
//
// BackupDestination is where the section `backup` keeps its backups and decisions. Each key has its
// own folder there, named by BackupKey::id(), so a new key begins anew and deletes nothing. Below
// that folder, every object is sealed by the key.
//
// Each call blocks. One thread at a time, except for cancel().
#pragma once

#include <atomic>
#include <memory>

#include "broker/backup/backup_key.hpp"
#include "broker/backup/object_store.hpp"

namespace naru::broker {

// The data that may write to a destination.
struct BackupOwner {
  Bytes id;       // Random. The data keeps it through each restore.
  Bytes restore;  // Empty, or sorts after that of each earlier restore.
};

class BackupDestination {
 public:
  // Reads the key, and touches the destination only later.
  static Result<std::unique_ptr<BackupDestination>> open(const BackupConfig& config);
  BackupDestination(Bytes name, std::unique_ptr<ObjectStore> objects, BackupKey key)
      : name_(std::move(name)), objects_(std::move(objects)), key_(std::move(key)) {}

  const Bytes& name() const { return name_; }
  const BackupKey& key() const { return key_; }

  // As in ObjectStore. `content` has at most BackupKey::content_bytes_max.
  Result<void> put(const Bytes& name, BytesView content);
  Result<Bytes> get(const Bytes& name);
  Result<std::vector<Bytes>> list(const Bytes& folder);  // Sorted.
  Result<void> erase(const Bytes& name);
  // Returns the ids of the other keys that have a folder here.
  Result<std::vector<Bytes>> other_keys();

  // Call it before each change. It fails with Errc::refused for other data than that which has
  // written here first, such as an empty node that was started with the old configuration. It also
  // fails for the original, once a restored copy has claimed the destination.
  Result<void> claim(const BackupOwner& owner);
  // Fails as claim() does, for data that has no id yet.
  Result<void> check_unclaimed();
  void cancel();                       // Makes each call fail from now on.
  Result<void> check_running() const;  // Fails after cancel().

 private:
  Bytes path_of(const Bytes& name) const { return key_.id() + '/' + name; }
  Error refuse_other_data() const;
  // Runs `call` unless it is cancelled, and names the destination in its error.
  template <class Call>
  auto attempt(const Call& call) -> decltype(call());

  const Bytes name_;
  const std::unique_ptr<ObjectStore> objects_;
  const BackupKey key_;
  std::atomic<bool> is_cancelled_{false};
};

}  // namespace naru::broker
