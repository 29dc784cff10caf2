// broker/firmware/download_server.hpp
//
// DownloadServer serves the listeners with `protocol http_firmware`. It has a thread of its own
// with a low priority, so that TLS and the reading of files take no time from MQTT.
//
// Does IO. Owned by FirmwareService. A download holds one piece of 32 KiB and two descriptors.
// If this node lacks the file, a download holds one piece of 64 KiB from another node instead, and
// at most 64 downloads do that at a time. A file in a bucket is a redirect, or with redirect=false
// in the query is relayed in such pieces too.
#pragma once

#include <thread>

#include "broker/firmware/bucket_reader.hpp"
#include "broker/firmware/firmware_store.hpp"
#include "broker/net/http/http_server.hpp"

namespace naru::broker {

struct DownloadedFile {
  Bytes key, sha256;
  std::uint64_t size = 0;
};

class DownloadServer {
 public:
  // It may be called on any thread, or never.
  template <class Value>
  using Done = std::function<void(Result<Value>)>;
  // Finds the file that a path gives access to.
  using Finder = std::function<void(const std::vector<Bytes>& path, const Done<DownloadedFile>&)>;
  // Reads exactly this range from another node.
  using Relay = std::function<void(const Bytes& key, ByteRange range, const Done<Bytes>&)>;

  // `relay` is null if no other node can have a file.
  DownloadServer(std::shared_ptr<FirmwareStore> store, Finder find, Relay relay)
      : store_(std::move(store)), find_(std::move(find)), relay_(std::move(relay)) {}
  ~DownloadServer() { stop(); }
  DownloadServer(const DownloadServer&) = delete;
  DownloadServer& operator=(const DownloadServer&) = delete;

  Result<void> start(std::vector<PublicSocket> sockets);
  // Cuts off the downloads, which their devices resume. No callback is called afterwards.
  void stop();

 private:
  using Pieces = decltype(HttpResponse::more);
  struct RelayedFile;

  template <class Value>
  awaitable<Result<Value>> await_done(std::function<void(const Done<Value>&)> start);
  awaitable<Result<Bytes>> relay_piece(RelayedFile* file);
  awaitable<std::optional<Bytes>> next_relayed(std::shared_ptr<RelayedFile> file);
  awaitable<Result<Pieces>> relay_file(std::shared_ptr<RelayedFile> file);
  void read_from_bucket(const Bytes& key, ByteRange range, const Done<Bytes>& done);
  // `path` is empty for a file in the bucket.
  awaitable<Result<Pieces>> open_file(Bytes path, DownloadedFile file, ByteRange range);
  awaitable<HttpResponse> send_file(Bytes path, DownloadedFile file, Bytes range_header);
  awaitable<HttpResponse> answer(HttpRequest request);

  const std::shared_ptr<FirmwareStore> store_;
  const Finder find_;
  const Relay relay_;
  const std::shared_ptr<bool> relays_ =
      std::make_shared<bool>();  // Each relay from a node has a copy.
  // Shared with each `done`, which can outlive this object.
  const std::shared_ptr<boost::asio::io_context> io_ = std::make_shared<boost::asio::io_context>(1);
  std::vector<std::unique_ptr<HttpServer>> servers_;
  std::optional<BucketReader> bucket_reader_;  // Made for its first read.
  std::thread thread_;
};

}  // namespace naru::broker
