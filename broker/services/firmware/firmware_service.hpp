// broker/services/firmware/firmware_service.hpp
//
// FirmwareService builds the store of firmware files and the server of their downloads.
//
// Owned by Services. Called on the main thread, except where a function says otherwise.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/config/config.hpp"
#include "broker/firmware/download_server.hpp"
#include "broker/services/firmware/firmware_files.hpp"
#include "broker/shard/loop/shards.hpp"

namespace naru::broker {

class FirmwareService {
 public:
  // `first` is shard 0. Returns null without firmware_url.
  static Result<std::unique_ptr<FirmwareService>> open(const Config& config, Shard& first,
                                                       Control& control, RecordMirror& mirror);
  FirmwareService(const std::shared_ptr<FirmwareStore>& store, DownloadServer::Finder find)
      : store_(store), files_(store), downloads_(store, std::move(find)) {}

  FirmwareFiles& files() { return files_; }
  Result<void> start(std::vector<PublicSocket> sockets) {
    return downloads_.start(std::move(sockets));
  }
  // Ends the downloads, and makes uploads fail. Called on shard 0.
  void stop() {
    store_->cancel();
    downloads_.stop();
  }

 private:
  const std::shared_ptr<FirmwareStore> store_;
  FirmwareFiles files_;
  DownloadServer downloads_;
};

}  // namespace naru::broker
