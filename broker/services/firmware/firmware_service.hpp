// broker/services/firmware/firmware_service.hpp
//
// FirmwareService builds the store of firmware files, the server of their downloads, and without
// a bucket the FirmwareCopies.
//
// Owned by Services. Called on the main thread, except where a function says otherwise.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/config/config.hpp"
#include "broker/firmware/download_server.hpp"
#include "broker/services/firmware/firmware_copies.hpp"
#include "broker/shard/loop/shards.hpp"

namespace naru::broker {

class FirmwareService {
 public:
  // `first` is shard 0. Returns null without firmware_url.
  static Result<std::unique_ptr<FirmwareService>> open(const Config& config, Shard& first,
                                                       FirmwareCopies::Host host);
  // `directory` is the store again unless that is a bucket, and otherwise null.
  FirmwareService(const std::shared_ptr<FirmwareStore>& store,
                  const std::shared_ptr<DirectoryStore>& directory, bool is_clustered, Shard& first,
                  FirmwareCopies::Host host);

  FirmwareFiles& files() { return files_; }
  Result<void> start(std::vector<PublicSocket> sockets);
  // Ends the downloads and the copying, and makes uploads fail. Called on shard 0.
  void stop();

 private:
  Shard& first_;
  const std::shared_ptr<FirmwareStore> store_;
  FirmwareFiles files_;
  const std::unique_ptr<FirmwareCopies> copies_;  // Null with a bucket.
  DownloadServer downloads_;
};

}  // namespace naru::broker
