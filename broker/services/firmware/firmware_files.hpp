// broker/services/firmware/firmware_files.hpp
//
// FirmwareFiles lets the routes use the FirmwareStore, whose calls block, on a thread of its own.
//
// Used on shard 0. Owned by FirmwareService, and destroyed after shard 0 has ended. It takes two
// uploads at a time, each with one part in memory.
#pragma once

#include <boost/asio/thread_pool.hpp>

#include "broker/firmware/firmware_store.hpp"
#include "broker/net/http/http_message.hpp"
#include "broker/services/firmware/firmware_catalogue.hpp"

namespace naru::broker {

inline constexpr std::uint64_t firmware_bytes_max = std::uint64_t{4} << 30;

class FirmwareFiles {
 public:
  explicit FirmwareFiles(std::shared_ptr<FirmwareStore> store) : store_(std::move(store)) {}
  ~FirmwareFiles();
  FirmwareFiles(const FirmwareFiles&) = delete;
  FirmwareFiles& operator=(const FirmwareFiles&) = delete;

  // Stores the upload under a new key, and returns the file with that key, its size and its hash.
  awaitable<Result<FirmwareFile>> receive(FirmwareFile file, HttpUpload upload);
  awaitable<void> erase(Bytes key);  // A failure is logged.

 private:
  // `work` must own all that it uses, because a stop can destroy the caller first.
  awaitable<Result<void>> run(std::function<Result<void>()> work);

  const std::shared_ptr<FirmwareStore> store_;
  const std::shared_ptr<bool> uploads_ = std::make_shared<bool>();  // Each upload has a copy.
  boost::asio::thread_pool thread_{1};
};

}  // namespace naru::broker
