// broker/net/socket/http_directory.hpp
//
// HttpDirectory answers plain GET requests on a WebSocket listener with the files of its http_dir.
// It is meant for the few files of a web page: each is read whole, on the shard's thread.
//
// Does IO. Any thread. Owned by the Listener, which outlives the responses.
// Bounded by: file_bytes_max for one file, and pending_bytes_max for all unsent responses.
#pragma once

#include <atomic>
#include <filesystem>
#include <memory>
#include <utility>

#include "storage/base/bytes.hpp"

namespace naru::broker {

class HttpDirectory {
 public:
  static constexpr std::size_t file_bytes_max = std::size_t{4} << 20;
  static constexpr std::size_t pending_bytes_max = std::size_t{32} << 20;

  struct Response {
    Bytes bytes;
    std::shared_ptr<void> reservation{};  // The response counts as pending while this exists.
  };

  explicit HttpDirectory(std::filesystem::path root) : root_(std::move(root)) {}

  Response get(BytesView target);

 private:
  std::filesystem::path root_;
  std::atomic<std::size_t> pending_bytes_{0};
};

}  // namespace naru::broker
