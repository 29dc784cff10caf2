// broker/firmware/directory_store.hpp
//
// DirectoryStore is a FirmwareStore in a local directory. A file has the suffix .part until it is
// complete. Its further functions let the nodes of a cluster copy files from each other.
#pragma once

#include <map>

#include "broker/firmware/byte_range.hpp"
#include "broker/firmware/firmware_store.hpp"

namespace naru::broker {

using FileSizes = std::map<Bytes, std::uint64_t>;  // By key.

class DirectoryStore final : public FirmwareStore {
 public:
  // The store refuses a file that would fill the disk beyond `disk_percent`.
  static Result<std::shared_ptr<DirectoryStore>> open(Bytes directory, unsigned disk_percent);
  DirectoryStore(Bytes directory, unsigned disk_percent)
      : directory_(std::move(directory)), disk_percent_(disk_percent) {}

  std::size_t part_bytes() const override { return std::size_t{1} << 20; }
  Result<std::shared_ptr<Upload>> begin(const Bytes& key, std::uint64_t size) override;
  Result<void> erase(const Bytes& key) override;
  Result<Location> locate(const Bytes& key, BytesView method) override;

  // Returns the complete files.
  Result<FileSizes> list() const;
  // Fails unless the file has the whole range.
  Result<Bytes> read(const Bytes& key, ByteRange range) const;
  // Replaces the file `to`, durably.
  Result<void> rename(const Bytes& from, const Bytes& to);

 private:
  Bytes path_of(const Bytes& key) const { return directory_ + '/' + key; }

  const Bytes directory_;
  const unsigned disk_percent_;
};

}  // namespace naru::broker
