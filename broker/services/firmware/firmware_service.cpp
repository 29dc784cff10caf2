// broker/services/firmware/firmware_service.cpp
#include "broker/services/firmware/firmware_service.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>

#include "broker/firmware/firmware_folder.hpp"
#include "broker/services/firmware/download_check.hpp"

namespace naru::broker {
namespace {

Result<std::shared_ptr<DirectoryStore>> open_firmware_directory(const Config& config) {
  const auto usual = std::filesystem::path{config.persistence_location} / firmware_folder;
  return DirectoryStore::open(
      config.firmware_directory.empty() ? usual.string() : config.firmware_directory,
      config.stream_disk_percent);
}

Result<std::shared_ptr<FirmwareStore>> open_firmware_bucket(const Config& config) {
  AwsAccess access;
  access.region = config.firmware_s3_region;
  access.aws_access_key_id = config.firmware_s3_access_key_id;
  access.aws_secret_access_key = config.firmware_s3_secret_access_key;
  access.aws_metadata_url = config.firmware_s3_metadata_url;
  return open_bucket_store(config.firmware_bucket, config.firmware_s3_endpoint, std::move(access));
}

// Runs the coroutine that `work` returns on the shard, for the thread of the downloads.
template <class Value, class Work>
void answer_on_shard(Shard& shard, const Work& work, const DownloadServer::Done<Value>& done) {
  const auto finish = [done](const std::exception_ptr& failure, Result<Value> result) {
    done(failure ? Error{Errc::unavailable, "internal error"} : std::move(result));
  };
  shard.post([&shard, work, finish](ShardCore& /*core*/) {
    boost::asio::co_spawn(shard.context(), work(), finish);
  });
}

DownloadServer::Finder download_finder(Shard& first, FirmwareCopies::Host host) {
  return [&first, host](const std::vector<Bytes>& path,
                        const DownloadServer::Done<DownloadedFile>& done) {
    answer_on_shard(first, std::bind_front(find_download, &host.control, &host.mirror, path), done);
  };
}

DownloadServer::Relay download_relay(Shard& first, FirmwareCopies* copies) {
  if (copies == nullptr) return nullptr;
  return
      [&first, copies](const Bytes& key, ByteRange range, const DownloadServer::Done<Bytes>& done) {
        answer_on_shard(first, std::bind_front(&FirmwareCopies::read_elsewhere, copies, key, range),
                        done);
      };
}

}  // namespace

Result<std::unique_ptr<FirmwareService>> FirmwareService::open(const Config& config, Shard& first,
                                                               FirmwareCopies::Host host) {
  if (config.firmware_url.empty()) return nullptr;
  if (!config.firmware_bucket.empty()) {
    const auto bucket = open_firmware_bucket(config);
    if (!bucket) return bucket.error();
    return std::make_unique<FirmwareService>(*bucket, nullptr, false, first, host);
  }
  const auto directory = open_firmware_directory(config);
  if (!directory) return directory.error();
  return std::make_unique<FirmwareService>(*directory, *directory, !config.cluster.name.empty(),
                                           first, host);
}

FirmwareService::FirmwareService(const std::shared_ptr<FirmwareStore>& store,
                                 const std::shared_ptr<DirectoryStore>& directory,
                                 bool is_clustered, Shard& first, FirmwareCopies::Host host)
    : first_(first),
      store_(store),
      files_(store),
      copies_(directory ? std::make_unique<FirmwareCopies>(host, files_, directory) : nullptr),
      downloads_(store, download_finder(first, host),
                 download_relay(first, is_clustered ? copies_.get() : nullptr)) {
  if (is_clustered) files_.copies = copies_.get();
}

Result<void> FirmwareService::start(std::vector<PublicSocket> sockets) {
  if (copies_) boost::asio::co_spawn(first_.context(), copies_->run(), boost::asio::detached);
  return downloads_.start(std::move(sockets));
}

void FirmwareService::stop() {
  if (copies_) copies_->stop();
  store_->cancel();
  downloads_.stop();
}

}  // namespace naru::broker
