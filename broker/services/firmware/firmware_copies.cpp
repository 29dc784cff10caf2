// broker/services/firmware/firmware_copies.cpp
#include "broker/services/firmware/firmware_copies.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/this_coro.hpp>

#include "broker/calls/peer_call.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/firmware/copy_calls.hpp"
#include "broker/services/firmware/firmware_key.hpp"
#include "storage/base/features_6.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t calm_round_seconds = 5, busy_round_seconds = 1;
constexpr unsigned change_check_moments = 10;

}  // namespace

awaitable<void> FirmwareCopies::run() {
  while (!is_stopped_ && !host_.is_witness) {
    co_await run_round();
    const bool is_calm = host_.health.problems.empty() && host_.health.warnings.empty();
    const Patience next_round{HttpRequest{}, is_calm ? calm_round_seconds : busy_round_seconds};
    do {
      co_await Patience::pause(change_check_moments);
    } while (!is_stopped_ && !next_round.over() && records_ == host_.mirror.records() &&
             nodes_ == other_data_nodes(host_.control));
  }
}

void FirmwareCopies::stop() {
  is_stopped_ = true;
  fetcher_.stop();
}

awaitable<void> FirmwareCopies::run_round() {
  nodes_ = other_data_nodes(host_.control);
  if (records_ != host_.mirror.records()) {
    records_ = host_.mirror.records();
    facts_.catalogue = firmware_files_in(*records_);
  }
  if (facts_.catalogue.empty()) {
    host_.health = {};
    co_return;
  }
  facts_.needs_two_copies = nodes_.has_any;
  // An upload that ends during the listings counts, and so does one that begins during them.
  facts_.uploading.clear();
  note_uploads();
  co_await list_others();
  Result<FileSizes> own = co_await list();
  if (!own) {
    host_.health = {{own.error().text}, {}};
    co_return;
  }
  note_uploads();
  facts_.own = std::move(*own);
  fetcher_.set_wanted(wanted_copies(facts_));
  facts_.failures = fetcher_.failures();
  report();
  if (files_.copies == nullptr) co_return;  // A single node only reports the files that it lacks.
  const auto executor = co_await boost::asio::this_coro::executor;
  boost::asio::co_spawn(executor, fetcher_.run(), boost::asio::detached);
  co_await delete_obsolete();
}

awaitable<void> FirmwareCopies::list_others() {
  std::map<std::uint16_t, FileSizes> others;
  for (const std::uint16_t member : nodes_.callable) {
    const ListFirmwareCopies::Request request;
    const Served<ListFirmwareCopies::Reply> listed = co_await call_member<ListFirmwareCopies>(
        own_call(&host_.control), member, request, copy_call_seconds);
    if (listed) others[member].insert(listed->files.begin(), listed->files.end());
  }
  facts_.others = std::move(others);
}

awaitable<void> FirmwareCopies::delete_obsolete() {
  const std::vector<Bytes> keys = obsolete_keys(facts_);
  if (keys.empty()) co_return;
  // An upload that has ended may have listed one of the keys since the catalogue was read.
  const bool is_current = co_await host_.mirror.refresh();
  if (!is_current || records_ != host_.mirror.records()) co_return;
  for (const Bytes& key : keys) co_await files_.erase(key);
}

void FirmwareCopies::report() {
  host_.health = judge_copies(facts_);
  const Result<void> fits = require_feature(host_.control.format().version, feature::node_firmware);
  // The other nodes have not been asked for their files.
  if (!fits && nodes_.has_any && !host_.health.problems.empty())
    host_.health.problems = {fits.error().text};
}

std::shared_ptr<const Bytes> FirmwareCopies::mark_uploading(Bytes key) {
  std::erase_if(uploads_, [](const std::weak_ptr<const Bytes>& each) { return each.expired(); });
  auto mark = std::make_shared<const Bytes>(std::move(key));
  uploads_.push_back(mark);
  return mark;
}

void FirmwareCopies::note_uploads() {
  for (const std::weak_ptr<const Bytes>& each : uploads_) {
    if (const auto key = each.lock()) facts_.uploading.insert(*key);
  }
}

awaitable<Result<FileSizes>> FirmwareCopies::list() {
  return files_.run<FileSizes>([directory = directory_] { return directory->list(); });
}

awaitable<Result<Bytes>> FirmwareCopies::read(Bytes key, ByteRange range) {
  return files_.run<Bytes>(
      [directory = directory_, key = std::move(key), range]() -> Result<Bytes> {
        if (stem_of_key(key).empty()) return Error{Errc::invalid, "the file's key is not valid"};
        return directory->read(key, range);
      });
}

awaitable<Result<void>> FirmwareCopies::rename(Bytes from, Bytes to) {
  return files_.run<void>([directory = directory_, from = std::move(from), to = std::move(to)] {
    return directory->rename(from, to);
  });
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<Result<Bytes>> FirmwareCopies::read_elsewhere(Bytes key, ByteRange range) {
  std::vector<std::uint16_t> members = other_data_nodes(host_.control).callable;
  std::ranges::partition(members, [this, &key](std::uint16_t member) {
    const auto listed = facts_.others.find(member);
    return listed != facts_.others.end() && listed->second.contains(key);
  });
  for (const std::uint16_t member : members) {
    Result<Bytes> piece = co_await read_remote_piece(&host_.control, member, key, range);
    if (piece) co_return piece;
  }
  co_return Error{Errc::unavailable, "no reachable node has the file"};
}

}  // namespace naru::broker
