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
  Bytes sha256{};  // Set by finish().

  Result<void> write_part() {
    hash.add(part);
    Result<void> written = target->append(part);
    part.clear();
    return written;
  }

  Result<void> finish(const Bytes& expected_sha256) {
    sha256 = encode_hex(hash.finish());
    if (!expected_sha256.empty() && sha256 != expected_sha256)
      return Error{Errc::corrupt, "the bytes have another SHA-256"};
    return target->finish();
  }
};

awaitable<void> do_work(std::function<void()> work) { co_return work(); }

}  // namespace

FirmwareFiles::~FirmwareFiles() {
  store_->cancel();
  thread_.join();
}

awaitable<void> FirmwareFiles::run_on_thread(std::function<void()> work) {
  co_await boost::asio::co_spawn(thread_, do_work(std::move(work)), boost::asio::use_awaitable);
}

awaitable<Result<FirmwareFile>> FirmwareFiles::receive(FirmwareFile file, HttpUpload upload) {
  if (uploads_.use_count() > uploads_max)
    co_return Error{Errc::unavailable, "this node receives two files already; try again later"};
  const std::shared_ptr<bool> counted = uploads_;
  co_return co_await store(std::move(file), std::move(upload));
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<Result<FirmwareFile>> FirmwareFiles::store(FirmwareFile file, HttpUpload upload) {
  file.size = upload.size;
  const auto running = std::make_shared<RunningUpload>(store_);
  auto beginning = run<void>([running, file]() -> Result<void> {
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
    auto writing = run<void>([running] { return running->write_part(); });
    result = co_await std::move(writing);
  }
  auto ending = run<void>([running, result, expected = file.sha256] {
    Result<void> finished = result ? running->finish(expected) : result;
    if (!finished) running->target->abort();
    return finished;
  });
  result = co_await std::move(ending);
  if (!result) co_return result.error();
  file.sha256 = running->sha256;
  co_return file;
}

awaitable<void> FirmwareFiles::erase(Bytes key) {
  auto erasing = run<void>([store = store_, key] { return store->erase(key); });
  const Result<void> erased = co_await std::move(erasing);
  if (!erased)
    log(Severity::warning, "firmware_not_deleted",
        {{"file", key}, {"reason", erased.error().text}});
}

}  // namespace naru::broker
