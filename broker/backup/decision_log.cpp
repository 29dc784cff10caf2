// broker/backup/decision_log.cpp
#include "broker/backup/decision_log.hpp"

#include <algorithm>
#include <set>

#include "broker/backup/decision_objects.hpp"
#include "broker/backup/replayed_store.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/time_text.hpp"
#include "storage/tables/definitions_row.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// The nodes copy their stores moments apart, so a backup can lack a decision from just before its
// time. Repeating a decision is harmless.
constexpr WallMillis backup_time_margin = 60'000;

// Returns the last run whose snapshot was complete before the backup, or 0 if there is none.
Result<std::uint64_t> find_base_run(BackupDestination& destination,
                                    const std::vector<std::uint64_t>& runs, WallMillis backup_at) {
  const auto ends_snapshot_in_time = [backup_at](const PartName& part) {
    return part.snapshot_at != 0 && part.snapshot_at + backup_time_margin <= backup_at;
  };
  for (auto run = runs.rbegin(); run != runs.rend(); ++run) {
    const auto parts = list_parts(destination, *run);
    if (!parts) return parts.error();
    if (std::ranges::any_of(*parts, ends_snapshot_in_time)) return *run;
  }
  return std::uint64_t{0};
}

// Applies the runs to a backup's records, in order.
class LogReplay {
 public:
  LogReplay(BackupDestination& destination, ReplayedStore& store, WallMillis backup_at,
            WallMillis until)
      : destination_(destination), store_(store), backup_at_(backup_at), until_(until) {
    result_.through = backup_at;
    storage::each_definition(store.records(), restore_kind, [this](const Bytes& name, BytesView) {
      restored_at_ = parse_number(name).value_or(0);
    });
  }

  Result<ReplayedDecisions> run() {
    const auto runs = list_runs(destination_);
    if (!runs) return runs.error();
    const auto base = find_base_run(destination_, *runs, backup_at_);
    if (!base) return base.error();
    for (const std::uint64_t each : *runs) {
      if (each < *base) continue;
      if (auto replayed = replay_run(each); !replayed) return replayed.error();
      if (each != *base && previous_run_ != 0 && !std::ranges::binary_search(*runs, previous_run_))
        report_gap(run_folder(previous_run_) + " is missing");
    }
    if (!has_snapshot_ || runs->back() < store_.run())
      report_gap("the broker has not finished writing its latest decisions");
    const Result<std::uint64_t> count = store_.commit(newest_);
    if (!count) return count.error();
    result_.count = *count;
    return result_;
  }

 private:
  void report_gap(const Bytes& fault) {
    if (result_.gap.empty()) result_.gap = destination_.name() + ": " + fault;
  }

  Result<void> replay_run(std::uint64_t run) {
    const auto names = list_parts(destination_, run);
    if (!names) return names.error();
    has_snapshot_ = false;
    previous_run_ = 0;
    in_snapshot_.clear();
    std::uint64_t next_index = 0;
    bool is_whole = true, is_newer = run > store_.run();
    for (const PartName& name : *names) {
      if (name.index != next_index) report_gap(PartName{run, next_index}.text() + " is missing");
      const Result<Bytes> object = destination_.get(name.text());
      if (!object && object.error().code != Errc::corrupt) return object.error();
      DecisionPart part;
      const bool is_readable = object && storage::decode_row(*object, part);
      is_whole = is_whole && is_readable && name.index == next_index;
      next_index = name.index + 1;
      if (is_readable) {
        is_newer = replay_part(run, part) || is_newer;
      } else {
        report_gap(name.text() + " is damaged");
      }
      if (name.snapshot_at == 0) continue;
      has_snapshot_ = true;
      if (is_whole && is_newer) delete_absent_records(name.snapshot_at);
    }
    return {};
  }

  // Returns true if the part has a record that is newer than the backup.
  bool replay_part(std::uint64_t run, const DecisionPart& part) {
    bool has_newer = false;
    previous_run_ = part.previous_run;
    for (const DecisionPart::Change& change : part.changes) {
      newest_ = std::max(newest_, change.version);
      if (!has_snapshot_) in_snapshot_.insert(change.key);
      // Versions of different runs do not compare, because a restore can lie between them.
      const bool is_newer =
          run != store_.run() ? run > store_.run() : change.version > store_.newest();
      has_newer = has_newer || is_newer;
      if (const auto [kind, name] = storage::split_definition_key(change.key);
          kind == decision_kind) {
        replay_decision(name, change.value);
      } else if (is_newer && is_shipped_record(change.key)) {
        replay_record(change.key, change.value, change.at);
      }
    }
    return has_newer;
  }

  void replay_decision(const Bytes& name, BytesView value) {
    std::optional<Decision> decision = decode_decision(value);
    if (!decision) return report_gap("this release cannot read the decision " + name);
    if (decision->at + backup_time_margin < backup_at_ || decision->at < restored_at_) return;
    if (!admit(decision->at)) return;
    if (std::optional<storage::ErasureScope>& erasure = decision->erasure) {
      if (!store_.has_record_set())
        return report_gap("this member lacks the record set, so repeat the later erasures");
      // The backup can have newer tags and commands of the device.
      if (decision->at < backup_at_) erasure->to = std::min(erasure->to, decision->at);
    }
    store_.add_decision(name, std::move(*decision));
  }

  void replay_record(const Bytes& key, const Bytes& value, WallMillis at) {
    if (store_.has_record_set() && store_.value_of(key) != value && admit(at))
      store_.set(key, value);
  }

  void delete_absent_records(WallMillis at) {
    for (const auto& [key, value] : store_.records()) {
      if (is_shipped_record(key) && !in_snapshot_.contains(key) &&
          storage::split_definition_key(key).first != decision_kind)
        replay_record(key, {}, at);
    }
  }

  // Returns false, and reports the gap, if the operator wants the decision left out.
  bool admit(WallMillis at) {
    if (at <= until_) {
      result_.through = std::max(result_.through, at);
      return true;
    }
    Bytes time;
    append_iso_time(time, static_cast<std::int64_t>(until_), 0);
    report_gap("the decisions after " + time + " were left out, as requested");
    return false;
  }

  BackupDestination& destination_;
  ReplayedStore& store_;
  const WallMillis backup_at_, until_;
  // Of the last restore before the backup, or 0. That restore has replayed the earlier decisions,
  // or has left them out on purpose.
  WallMillis restored_at_ = 0;
  ReplayedDecisions result_;
  std::uint64_t newest_ = 0;  // The highest version that the log has.
  // Of the run that is being replayed.
  std::uint64_t previous_run_ = 0;
  std::set<Bytes> in_snapshot_;
  bool has_snapshot_ = false;  // Set after the snapshot's last part.
};

}  // namespace

ReplayDecisions replay_from(BackupDestination& destination, std::optional<WallMillis> until) {
  return [&destination, until](storage::KvStore& rows,
                               WallMillis backup_at) -> Result<ReplayedDecisions> {
    ReplayedStore store{rows};
    if (auto loaded = store.load(); !loaded) return loaded.error();
    return LogReplay{destination, store, backup_at, until.value_or(UINT64_MAX)}.run();
  };
}

Result<void> prune_decisions(BackupDestination& destination, WallMillis oldest_backup_at) {
  const auto runs = list_runs(destination);
  if (!runs) return runs.error();
  const auto base = find_base_run(destination, *runs, oldest_backup_at);
  if (!base) return base.error();
  for (const std::uint64_t run : *runs) {
    if (run >= *base) break;
    const auto parts = list_parts(destination, run);
    if (!parts) return parts.error();
    for (const PartName& part : *parts) {
      if (auto erased = destination.erase(part.text()); !erased) return erased;
    }
    // A stray file, such as the draft of a crashed writer, keeps a directory.
    static_cast<void>(destination.erase(run_folder(run)));
  }
  return {};
}

}  // namespace naru::broker
