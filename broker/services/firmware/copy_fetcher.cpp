// broker/services/firmware/copy_fetcher.cpp
#include "broker/services/firmware/copy_fetcher.hpp"

#include "broker/calls/control.hpp"
#include "broker/services/firmware/copy_calls.hpp"
#include "storage/base/log.hpp"
#include "storage/base/rate_limit.hpp"

namespace naru::broker {
namespace {

constexpr Seconds copy_retry_min{5};

void log_failed_copy(const Bytes& key, std::uint16_t source, const Bytes& reason) {
  static RateLimit failures{Seconds{60}};
  if (failures.ask(key + std::to_string(source), SystemClock{}.now()).pass) {
    log(Severity::warning, "firmware_not_copied",
        {{"file", key}, {"from", source}, {"reason", reason}});
  }
}

}  // namespace

void CopyFetcher::set_wanted(std::vector<WantedCopy> wanted) {
  wanted_ = std::move(wanted);
  std::map<Bytes, Failure> kept;
  for (const WantedCopy& each : wanted_) kept.insert(failures_.extract(each.file.key));
  failures_ = std::move(kept);
}

std::map<Bytes, Bytes> CopyFetcher::failures() const {
  std::map<Bytes, Bytes> reasons;
  for (const auto& [key, failure] : failures_) reasons[key] = failure.reason;
  return reasons;
}

awaitable<void> CopyFetcher::run() {
  if (!running_.expired()) co_return;
  const std::shared_ptr<void> running = std::make_shared<bool>();
  running_ = running;
  const auto is_due = [this](const WantedCopy& each) {
    const auto failure = failures_.find(each.file.key);
    return failure == failures_.end() || failure->second.retry_at <= SystemClock{}.now();
  };
  while (!is_stopped_) {
    const auto next = std::ranges::find_if(wanted_, is_due);
    if (next == wanted_.end()) break;
    co_await fetch(*next);
  }
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<void> CopyFetcher::fetch(WantedCopy copy) {
  const Bytes& key = copy.file.key;
  const Instant began = SystemClock{}.now();
  Bytes reason;
  for (const std::uint16_t source : copy.sources) {
    Transfer transfer{copy.file, source};
    HttpUpload pieces{copy.file.size, std::bind_front(&CopyFetcher::next_piece, this, &transfer)};
    const Result<FirmwareFile> stored = co_await files_.store(copy.file, std::move(pieces));
    if (is_stopped_) co_return;
    if (stored) {
      log(Severity::info, "firmware_copied", {{"file", key}, {"from", source}});
      std::erase_if(wanted_, [&key](const WantedCopy& each) { return each.file.key == key; });
      failures_.erase(key);
      co_return;
    }
    reason = transfer.failure.empty() ? stored.error().text : transfer.failure;
    if (stored.error().code == Errc::corrupt) {
      reason = "the file " + key + " on " + member_label(control_.members(), source) +
               " does not have the catalogue's SHA-256; delete it there, or add the version again "
               "on that node";
    }
    log_failed_copy(key, source, reason);
  }
  // A large file that fails at its end must not occupy the link all the time.
  const Instant now = SystemClock{}.now();
  failures_[key] = {std::move(reason), now + std::max<Duration>(copy_retry_min, now - began)};
}

awaitable<std::optional<Bytes>> CopyFetcher::next_piece(Transfer* transfer) {
  if (is_stopped_) co_return std::nullopt;
  const ByteRange range{transfer->offset,
                        std::min(transfer->offset + copy_piece_bytes, transfer->file.size)};
  Result<Bytes> piece =
      co_await read_remote_piece(&control_, transfer->source, transfer->file.key, range);
  if (!piece) {
    transfer->failure = "reading from " + member_label(control_.members(), transfer->source) +
                        " failed: " + piece.error().text;
    co_return std::nullopt;
  }
  transfer->offset = range.end;
  fetched_bytes_ += piece->size();
  co_return std::move(*piece);
}

}  // namespace naru::broker
