// broker/services/firmware/firmware_files.cpp
#include "broker/services/firmware/firmware_files.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr long uploads_max = 2;

struct RunningUpload {
  std::shared_ptr<FirmwareStore> store;
  std::shared_ptr<FirmwareStore::Upload> target{};
  Sha256 hash{};
  Bytes part{};

  Result<void> write_part() {
    hash.add(part);
    Result<void> written = target->append(part);
    part.clear();
    return written;
  }
};

awaitable<void> do_work(std::function<void()> work) { co_return work(); }

}  // namespace

FirmwareFiles::~FirmwareFiles() {
  store_->cancel();
  thread_.join();
}

awaitable<Result<void>> FirmwareFiles::run(std::function<Result<void>()> work) {
  const auto result = std::make_shared<Result<void>>();
  auto working = do_work([result, work = std::move(work)] { *result = work(); });
  co_await boost::asio::co_spawn(thread_, std::move(working), boost::asio::use_awaitable);
  co_return *result;
}

awaitable<Result<FirmwareFile>> FirmwareFiles::receive(FirmwareFile file, HttpUpload upload) {
  if (uploads_.use_count() > uploads_max)
    co_return Error{Errc::unavailable, "this node receives two files already; try again later"};
  const std::shared_ptr<bool> counted = uploads_;
  file.size = upload.size;
  file.key = file.name + '_' + file.version + '_' + encode_hex(random_bytes(6)) +
             Bytes{FirmwareStore::key_suffix};
  const auto running = std::make_shared<RunningUpload>(store_);
  auto beginning = run([running, file]() -> Result<void> {
    auto begun = running->store->begin(file.key, file.size);
    if (!begun) return begun.error();
    running->target = std::move(*begun);
    return {};
  });
  Result<void> result = co_await std::move(beginning);
  if (!result) co_return result.error();
  for (std::uint64_t left = file.size; result && left != 0;) {
    const std::optional<Bytes> piece = co_await upload.read();
    if (!piece) {
      result = Error{Errc::invalid, "the upload has ended early, and nothing was stored"};
      break;
    }
    left -= piece->size();
    running->part += *piece;
    if (left != 0 && running->part.size() < store_->part_bytes()) continue;
    auto writing = run([running] { return running->write_part(); });
    result = co_await std::move(writing);
  }
  auto ending = run([running, result] {
    Result<void> finished = result ? running->target->finish() : result;
    if (!finished) running->target->abort();
    return finished;
  });
  result = co_await std::move(ending);
  if (!result) co_return result.error();
  file.sha256 = encode_hex(running->hash.finish());
  co_return file;
}

awaitable<void> FirmwareFiles::erase(Bytes key) {
  auto erasing = run([store = store_, key] { return store->erase(key); });
  const Result<void> erased = co_await std::move(erasing);
  if (!erased)
    log(Severity::warning, "firmware_not_deleted",
        {{"file", key}, {"reason", erased.error().text}});
}

}  // namespace naru::broker
