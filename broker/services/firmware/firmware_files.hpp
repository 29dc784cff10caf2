// broker/services/firmware/firmware_files.hpp
//
// FirmwareFiles lets the routes use the FirmwareStore, whose calls block, on a thread of its own.
//
// Used on shard 0. Owned by FirmwareService, and destroyed after shard 0 has ended. It takes two
// uploads at a time. Each file that it stores has one part in memory.
#pragma once

#include <boost/asio/thread_pool.hpp>

#include "broker/firmware/firmware_store.hpp"
#include "broker/net/http/http_message.hpp"
#include "broker/services/firmware/firmware_catalogue.hpp"

namespace naru::broker {

class FirmwareCopies;

inline constexpr std::uint64_t firmware_bytes_max = std::uint64_t{4} << 30;

class FirmwareFiles {
 public:
  explicit FirmwareFiles(std::shared_ptr<FirmwareStore> store) : store_(std::move(store)) {}
  ~FirmwareFiles();
  FirmwareFiles(const FirmwareFiles&) = delete;
  FirmwareFiles& operator=(const FirmwareFiles&) = delete;

  // Stores the bytes under the file's key, and returns the file with its size and its hash. If the
  // file has a hash already, other bytes give Errc::corrupt and are not stored.
  awaitable<Result<FirmwareFile>> store(FirmwareFile file, HttpUpload upload);
  // The same for a client's upload, which counts against the limit.
  awaitable<Result<FirmwareFile>> receive(FirmwareFile file, HttpUpload upload);
  awaitable<void> erase(Bytes key);  // A failure is logged.

  // `work` must own all that it uses, because a stop can destroy the caller first.
  template <class Value>
  awaitable<Result<Value>> run(std::function<Result<Value>()> work) {
    const auto result = std::make_shared<Result<Value>>();
    auto working = run_on_thread([result, work = std::move(work)] { *result = work(); });
    co_await std::move(working);
    co_return std::move(*result);
  }

  FirmwareCopies* copies = nullptr;  // Null on a single node, and with a bucket.

 private:
  awaitable<void> run_on_thread(std::function<void()> work);

  const std::shared_ptr<FirmwareStore> store_;
  const std::shared_ptr<bool> uploads_ = std::make_shared<bool>();  // Each upload has a copy.
  boost::asio::thread_pool thread_{1};
};

}  // namespace naru::broker
