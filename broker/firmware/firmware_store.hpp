// broker/firmware/firmware_store.hpp
//
// FirmwareStore keeps the bytes of firmware files, each under a key that is never used again. The
// catalogue says which key has which file.
//
// Each call blocks. locate() may run on one thread while the others run on another.
#pragma once

#include <memory>

#include "broker/net/aws/aws_access.hpp"
#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

class FirmwareStore {
 public:
  // It must end with a successful finish(), or with abort().
  class Upload {
   public:
    virtual ~Upload() = default;
    // REQUIRES: each part but the last has at least part_bytes().
    virtual Result<void> append(BytesView part) = 0;
    virtual Result<void> finish() = 0;  // The file is durable afterwards.
    virtual void abort() = 0;
  };
  struct Location {
    Bytes path, url;  // Exactly one is set.
  };

  static constexpr BytesView key_suffix = ".firmware";  // Ends each key.

  virtual ~FirmwareStore() = default;
  virtual std::size_t part_bytes() const = 0;
  // The upload borrows the store.
  virtual Result<std::shared_ptr<Upload>> begin(const Bytes& key, std::uint64_t size) = 0;
  virtual Result<void> erase(const Bytes& key) = 0;
  // A URL serves one method, for some minutes.
  virtual Result<Location> locate(const Bytes& key, BytesView method) = 0;
  virtual void cancel() {}  // Makes the calls of other threads fail from now on.
};

// `endpoint` is empty for Amazon S3. It contacts no server yet.
Result<std::shared_ptr<FirmwareStore>> open_bucket_store(const Bytes& bucket, const Bytes& endpoint,
                                                         AwsAccess access);

}  // namespace naru::broker
