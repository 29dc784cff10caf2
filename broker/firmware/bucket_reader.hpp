// broker/firmware/bucket_reader.hpp
//
// BucketReader reads ranges of files from presigned URLs, for devices that follow no redirect.
//
// Does IO, on threads of its own. Owned by DownloadServer. Each download waits for at most one
// read.
#pragma once

#include <functional>

#include <boost/asio/thread_pool.hpp>

#include "broker/firmware/byte_range.hpp"
#include "broker/net/http_client/cancellation.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

class BucketReader {
 public:
  ~BucketReader() { cancellation_.cancel(); }

  // `done` gets exactly this range. It runs on one of the threads, unless the reader is destroyed.
  void read(Bytes url, ByteRange range, std::function<void(Result<Bytes>)> done);

 private:
  static constexpr std::size_t thread_count = 8;

  Cancellation cancellation_;
  boost::asio::thread_pool threads_{thread_count};
};

}  // namespace naru::broker
