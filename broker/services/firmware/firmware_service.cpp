// broker/services/firmware/firmware_service.cpp
#include "broker/services/firmware/firmware_service.hpp"

#include <boost/asio/co_spawn.hpp>

#include "broker/services/firmware/download_check.hpp"

namespace naru::broker {
namespace {

Result<std::shared_ptr<FirmwareStore>> open_firmware_store(const Config& config) {
  if (config.firmware_bucket.empty()) {
    const auto usual = std::filesystem::path{config.persistence_location} / "firmware";
    return open_directory_store(
        config.firmware_directory.empty() ? usual.string() : config.firmware_directory,
        config.stream_disk_percent);
  }
  AwsAccess access;
  access.region = config.firmware_s3_region;
  access.aws_access_key_id = config.firmware_s3_access_key_id;
  access.aws_secret_access_key = config.firmware_s3_secret_access_key;
  access.aws_metadata_url = config.firmware_s3_metadata_url;
  return open_bucket_store(config.firmware_bucket, config.firmware_s3_endpoint, std::move(access));
}

}  // namespace

Result<std::unique_ptr<FirmwareService>> FirmwareService::open(const Config& config, Shard& first,
                                                               Control& control,
                                                               RecordMirror& mirror) {
  if (config.firmware_url.empty()) return nullptr;
  const auto store = open_firmware_store(config);
  if (!store) return store.error();
  const auto find = [&first, &control, &mirror](const std::vector<Bytes>& path,
                                                const DownloadServer::Done& done) {
    const auto found = [done](const std::exception_ptr& failure, Result<DownloadedFile> file) {
      done(failure ? Error{Errc::unavailable, "internal error"} : std::move(file));
    };
    first.post([&first, &control, &mirror, path, found](ShardCore& /*core*/) {
      boost::asio::co_spawn(first.context(), find_download(&control, &mirror, path), found);
    });
  };
  return std::make_unique<FirmwareService>(*store, find);
}

}  // namespace naru::broker
