// broker/services/backup/destination_thread.cpp
#include "broker/services/backup/destination_thread.hpp"

#include <mutex>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <nlohmann/json.hpp>

#include "broker/calls/control.hpp"
#include "broker/records/change_record.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/start/restore_record.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "storage/base/thread_priority.hpp"

namespace naru::broker {
namespace {

constexpr BytesView owner_record = "owner";

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<void> work_on(BackupDestination* destination, DestinationThread::Work work,
                        std::shared_ptr<Result<void>> result) {
  *result = work(*destination);
  co_return;
}

Served<RecordDecision> name_owner(const RecordSet::Entry& known) {
  if (known.version != 0) return RecordDecision::keep();
  return RecordDecision::put(dump(Json{{"id", encode_hex(random_bytes(16))}}));
}

}  // namespace

DestinationThread::DestinationThread(Control& control, RecordMirror& mirror,
                                     std::unique_ptr<BackupDestination> destination)
    : control_(control), mirror_(mirror), destination_(std::move(destination)) {
  boost::asio::post(thread_, [] {
    ::pthread_setname_np(::pthread_self(), "naru-upload");
    make_thread_idle();
  });
}

Bytes DestinationThread::latest_restore() const {
  return newest_restore_name(mirror_.records().get());
}

bool DestinationThread::is_writer() const { return control_.home_elsewhere(RecordSet::key) == 0; }

awaitable<Result<void>> DestinationThread::run(Work work) {
  const auto result = std::make_shared<Result<void>>();
  co_await boost::asio::co_spawn(thread_, work_on(destination_.get(), std::move(work), result),
                                 boost::asio::use_awaitable);
  co_return std::move(*result);
}

// The read is linearizable, so it fails on a leader that has been deposed.
awaitable<Result<Bytes>> DestinationThread::find_owner_id() {
  for (;;) {
    const auto known = co_await read_record(&control_, Bytes{backup_kind}, Bytes{owner_record});
    if (!known) co_return Error{Errc::unavailable, "this node cannot read the record set"};
    if (known->version != 0)
      co_return parse_json(known->value).value_or(Json::object()).value("id", Bytes{});
    // The record would count as data, and keep a restore away from an empty node.
    const Result<void> unclaimed = co_await run(&BackupDestination::check_unclaimed);
    if (!unclaimed) co_return unclaimed.error();
    RecordChange change{backup_kind, Bytes{owner_record}, decide_at_once(name_owner)};
    const auto changed = co_await change_record(own_call(&control_, &mirror_), std::move(change));
    if (!changed) co_return Error{Errc::unavailable, reason_of(changed.error())};
  }
}

awaitable<Result<void>> DestinationThread::claim() {
  const Result<Bytes> id = co_await find_owner_id();
  if (!id) co_return id.error();
  const bool is_current = co_await mirror_.refresh();
  if (!is_current) co_return Error{Errc::unavailable, "this node cannot read the record set"};
  const BackupOwner owner{*id, latest_restore()};
  Work work = [owner](BackupDestination& destination) {
    // The threads of backups and of decisions would write one draft file in a directory.
    static std::mutex claiming;
    const std::lock_guard lock{claiming};
    return destination.claim(owner);
  };
  co_return co_await run(std::move(work));
}

}  // namespace naru::broker
