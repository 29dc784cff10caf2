// broker/firmware/download_server.hpp
//
// DownloadServer serves the listeners with `protocol http_firmware`. It has a thread of its own
// with a low priority, so that TLS and the reading of files take no time from MQTT.
//
// Does IO. Owned by FirmwareService. A download holds one piece of 32 KiB and two descriptors.
#pragma once

#include <thread>

#include "broker/firmware/firmware_store.hpp"
#include "broker/net/http/http_server.hpp"

namespace naru::broker {

struct DownloadedFile {
  Bytes key, sha256;
  std::uint64_t size = 0;
};

class DownloadServer {
 public:
  // Finds the file that a path gives access to. `done` may be called on any thread, or never.
  using Done = std::function<void(Result<DownloadedFile>)>;
  using Finder = std::function<void(std::vector<Bytes> path, Done done)>;

  DownloadServer(std::shared_ptr<FirmwareStore> store, Finder find)
      : store_(std::move(store)), find_(std::move(find)) {}
  ~DownloadServer() { stop(); }
  DownloadServer(const DownloadServer&) = delete;
  DownloadServer& operator=(const DownloadServer&) = delete;

  Result<void> start(std::vector<PublicSocket> sockets);
  // Cuts off the downloads, which their devices resume. The finder is not called afterwards.
  void stop();

 private:
  awaitable<Result<DownloadedFile>> find(std::vector<Bytes> path);
  awaitable<HttpResponse> answer(HttpRequest request);

  const std::shared_ptr<FirmwareStore> store_;
  const Finder find_;
  // Shared with each `done`, which can outlive this object.
  const std::shared_ptr<boost::asio::io_context> io_ = std::make_shared<boost::asio::io_context>(1);
  std::vector<std::unique_ptr<HttpServer>> servers_;
  std::thread thread_;
};

}  // namespace naru::broker
