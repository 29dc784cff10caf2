// broker/services/backup/decision_shipper.cpp
#include "broker/services/backup/decision_shipper.hpp"

#include "broker/backup/decision.hpp"
#include "broker/calls/ask.hpp"
#include "broker/records/change_record.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/parse_number.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t decision_part_bytes = std::size_t{1} << 20;
constexpr std::size_t waiting_decision_bytes_max = std::size_t{16} << 20;
constexpr unsigned shipper_idle_moments = 25, shipper_retry_moments = 100;
// Only a later snapshot lets a run be pruned.
constexpr WallMillis run_age_max = WallMillis{24} * 3'600'000;

std::size_t bytes_of_change(const DecisionPart::Change& change) {
  return sizeof change + change.key.size() + change.value.size();
}

awaitable<std::optional<RecordSet::OwnChanges>> read_own_records(Control* control,
                                                                 std::uint64_t since) {
  constexpr std::size_t page_records = 200;
  Question<std::optional<RecordSet::OwnChanges>> question = [since](ShardCore& core) {
    return core.lanes().records().own_changes(since, page_records);
  };
  return ask(control, control->shard_of(RecordSet::key), std::move(question));
}

}  // namespace

void DecisionShipper::stop() {
  is_stopped_ = true;
  thread_.stop();
}

awaitable<void> DecisionShipper::run() {
  while (!is_stopped_) {
    if (thread_.is_writer()) {
      if (waiting_since_ == 0) waiting_since_ = control_.wall();
      bool is_running = co_await begin_run();
      if (is_running) is_running = co_await ship_snapshot();
      if (is_running) co_await ship_changes();
      next_ = {};
      waiting_.clear();
      waiting_bytes_ = 0;
    } else {
      waiting_since_ = 0;
    }
    co_await Patience::pause(shipper_idle_moments);
  }
}

void DecisionShipper::on_changes(const RecordMirror::Records& changes) {
  for (const auto& [key, value] : changes) {
    if (next_.run == 0) return;
    const bool is_shipped_note =
        value.empty() && storage::split_definition_key(key).first == decision_kind;
    if (is_shipped_note || !is_shipped_record(key)) continue;
    waiting_.push_back({control_.wall(), mirror_.version(), key, value});
    waiting_bytes_ += bytes_of_change(waiting_.back());
    if (waiting_since_ == 0) waiting_since_ = waiting_.back().at;
    if (waiting_bytes_ > waiting_decision_bytes_max) next_.run = 0;
  }
}

// Another node can have led the record set for a moment, and have begun a later run.
bool DecisionShipper::is_run_current() const {
  if (is_stopped_ || next_.run == 0 || !thread_.is_writer()) return false;
  const Bytes* const latest = mirror_.records()->find(Bytes{run_record_key});
  return latest != nullptr && *latest == std::to_string(next_.run);
}

// The record keeps two writers from taking one number. The list covers a record that a restore has
// taken back.
awaitable<bool> DecisionShipper::begin_run() {
  const auto listed = std::make_shared<std::uint64_t>(0);
  const DestinationThread::Work list = [listed](BackupDestination& destination) -> Result<void> {
    const auto runs = list_runs(destination);
    if (!runs) return runs.error();
    if (!runs->empty()) *listed = runs->back();
    return {};
  };
  Result<void> step = co_await thread_.claim();
  if (step) step = co_await thread_.run(list);
  if (!step) {
    co_await pause_after(step.error());
    co_return false;
  }
  const auto run = std::make_shared<std::uint64_t>(0);
  const auto raise = [listed, run](const RecordSet::Entry& known) -> Served<RecordDecision> {
    *run = std::max(parse_number(known.value).value_or(0), *listed) + 1;
    return RecordDecision::put(std::to_string(*run));
  };
  RecordChange change{backup_kind, storage::split_definition_key(run_record_key).second,
                      decide_at_once(raise), true};
  const Call call = own_call(&control_, &mirror_);
  const Served<ChangedRecord> changed = co_await change_record(call, std::move(change));
  if (!changed) {
    const Error failure{Errc::unavailable, reason_of(changed.error())};
    co_await pause_after(failure);
    co_return false;
  }
  previous_run_ = *listed;
  next_ = {.run = *run};
  co_return is_run_current();
}

// Records can change between its pages. Those changes wait, and follow the snapshot.
awaitable<bool> DecisionShipper::ship_snapshot() {
  const std::uint64_t version = mirror_.version();
  DecisionPart part;
  std::size_t bytes = 0;
  for (std::uint64_t since = 0;;) {
    std::optional<RecordSet::OwnChanges> page = co_await read_own_records(&control_, since);
    if (!page) co_return false;
    const WallMillis now = control_.wall();
    if (page->entries.empty()) co_return co_await ship(std::move(part), now);
    since = page->entries.back().version;
    for (RecordSet::Entry& each : page->entries) {
      if (!is_shipped_record(each.name)) continue;
      part.changes.push_back({now, version, std::move(each.name), std::move(each.value)});
      bytes += bytes_of_change(part.changes.back());
      if (bytes < decision_part_bytes) continue;
      const bool is_shipped = co_await ship(std::move(part), 0);
      if (!is_shipped) co_return false;
      part = {};
      bytes = 0;
    }
  }
}

awaitable<void> DecisionShipper::ship_changes() {
  const WallMillis began_at = control_.wall();
  while (is_run_current()) {
    waiting_since_ = waiting_.empty() ? 0 : waiting_.front().at;
    if (waiting_bytes_ < decision_part_bytes) co_await Patience::pause(shipper_idle_moments);
    DecisionPart part;
    std::size_t bytes = 0;
    for (; !waiting_.empty() && bytes < decision_part_bytes; waiting_.pop_front()) {
      bytes += bytes_of_change(waiting_.front());
      part.changes.push_back(std::move(waiting_.front()));
    }
    if (part.changes.empty()) continue;
    waiting_bytes_ -= bytes;
    const bool is_shipped = co_await ship(std::move(part), 0);
    if (!is_shipped || (waiting_.empty() && control_.wall() > began_at + run_age_max)) break;
  }
}

awaitable<bool> DecisionShipper::ship(DecisionPart part, WallMillis snapshot_at) {
  part.previous_run = previous_run_;
  const DestinationThread::Work put =
      [name = PartName{next_.run, next_.index++, snapshot_at}.text(),
       content = storage::encode_row(part)](BackupDestination& destination) {
        return destination.put(name, content);
      };
  for (;;) {
    if (!is_run_current()) co_return false;
    Result<void> step = co_await thread_.claim();
    if (step) step = co_await thread_.run(put);
    if (step) break;
    co_await pause_after(step.error());
  }
  failure_.clear();
  std::vector<Bytes> notes;
  for (const DecisionPart::Change& change : part.changes) {
    auto key = storage::split_definition_key(change.key);
    if (key.first == decision_kind) notes.push_back(std::move(key.second));
  }
  auto deleting = delete_expired_records(&control_, Bytes{decision_kind}, std::move(notes),
                                         [](const RecordSet::Entry&) { return true; });
  co_await std::move(deleting);
  co_return true;
}

awaitable<void> DecisionShipper::pause_after(Error failure) {
  if (failure_.empty() && !is_stopped_)
    log(Severity::warning, "decisions_not_shipped", {{"text", failure.text}});
  failure_ = std::move(failure.text);
  return Patience::pause(shipper_retry_moments);
}

std::uint64_t DecisionShipper::waited_seconds() const {
  if (waiting_since_ == 0) return 0;
  return (std::max(control_.wall(), waiting_since_) - waiting_since_) / 1'000;
}

Bytes DecisionShipper::warning() const {
  constexpr std::uint64_t overdue_seconds = 60;
  if (waited_seconds() <= overdue_seconds) return {};
  return "decisions such as revocations and erasures have waited for over a minute, so a restore "
         "would undo them: " +
         (failure_.empty() ? "the destination of backups is slow; check its connection" : failure_);
}

}  // namespace naru::broker
