#include "broker/session/leader/lane_units.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/context/planted_fault.hpp"
#include "storage/base/check.hpp"
#include "storage/tables/lane_rows.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

namespace {
constexpr std::size_t unit_bytes = 512;  // What is kept of any besides: its records and replies.

// Returns true if only the senders of appends wait for the unit. TelemetryBeat has seen those.
bool answers_appends(const PendingUnit& unit) {
  const auto is_of_append = [](const PendingRecord& each) {
    const Body& body = each.record.body;
    if (std::holds_alternative<StreamAppended>(body) ||
        std::holds_alternative<StatesChanged>(body) ||
        std::holds_alternative<StatesCompacted>(body))
      return true;
    const std::optional<DeviceRowName> row = device_row_name(body);
    return row && follows_reports(row->kind);
  };
  return unit.request == 0 && !unit.records.empty() &&
         std::ranges::all_of(unit.records, is_of_append);
}

// Returns true if the record has the values of a message.
bool holds_report(const PendingRecord& each) {
  const Body& body = each.record.body;
  const std::optional<DeviceRowName> row = device_row_name(body);
  return std::holds_alternative<StreamAppended>(body) ||
         std::holds_alternative<StatesChanged>(body) || (row && row->kind == DeviceRowKind::state);
}

// Returns true for a report, and for what streams, states and alerts derive from reports.
bool is_telemetry(const PendingRecord& each) {
  const Body& body = each.record.body;
  const std::optional<DeviceRowName> row = device_row_name(body);
  return holds_report(each) || (row && follows_reports(row->kind)) ||
         std::holds_alternative<StatesCompacted>(body) ||
         std::holds_alternative<StreamDated>(body) || std::holds_alternative<StreamSized>(body) ||
         std::holds_alternative<StreamMarked>(body) || std::holds_alternative<TimeRunsPut>(body) ||
         std::holds_alternative<StreamTrimmed>(body);
}

bool has_only_puts(const Batch& rows) {
  bool is_so = true;
  rows.each([&is_so](const Batch::Change& each) { is_so = is_so && each.op == Batch::Op::put; });
  return is_so;
}
}  // namespace

// ---- a unit that is being put together ---------------------------------------------------------

cluster::LanePosition UnitDraft::add(LaneState& lane, Body body, MessageRef message) {
  const auto* const enqueued = std::get_if<Enqueued>(&body);
  const bool has_own_message = enqueued != nullptr ? enqueued->message != unit_.message
                                                   : std::holds_alternative<OutboxPut>(body);
  if (unit_.message && has_own_message) {
    auto& [earlier, rows] = parts_.emplace_back(PendingUnit{}, std::exchange(unit_, {}));
    earlier.records = std::exchange(pending_.records, {});
    rows.joins_next = true;
  }
  const cluster::LanePosition position = lane.log().reserve();
  if (pending_.records.capacity() == 0) pending_.records = units_.take_spare_records();
  PendingRecord& pending = pending_.records.emplace_back();
  pending.record.head = {lane.lane(), position.term, position.index};
  pending.record.body = std::move(body);
  pending.message = std::move(message);
  if (!units_.is_replicated()) write_record(pending.record, unit_);
  return position;
}

void UnitDraft::reply(Place place, Hop on_success, Hop on_failure) {
  pending_.replies.push_back({place, std::move(on_success), std::move(on_failure)});
}

void UnitDraft::reply(const ReplyTo& to) {
  if (to.number == 0) return;
  units_.failures().hear(to);
  const hop::Committed committed{to.number, 0, to.publisher, units_.place()};
  if (pending_.replies.capacity() == 0) pending_.replies = units_.take_spare_replies();
  pending_.replies.push_back({to.place, committed, committed});
}

void UnitDraft::join_all() {
  if (!units_.replicated().empty()) return units_.replicated().add(std::move(pending_));
  join(units_.newest_with([](const Record&) { return true; }));
}

void UnitDraft::submit(bool urgent) {
  urgent = urgent || is_urgent_;
  for (auto& [earlier, rows] : std::exchange(parts_, {}))
    units_.submit(std::move(earlier), std::move(rows), urgent);
  if (!empty()) units_.submit(std::move(pending_), std::move(unit_), urgent);
}

bool LaneDrafts::submit(std::uint64_t request, bool urgent) {
  std::erase_if(drafts_, [](const auto& each) { return each.second.empty(); });
  if (drafts_.empty()) return false;
  if (drafts_.size() == 1) drafts_.begin()->second.request(request);
  for (auto& [lane, unit] : drafts_) unit.submit(urgent);
  if (drafts_.size() == 1) return true;
  UnitDraft after{units_};
  after.request(request);
  after.join_all();
  return true;
}

// ---- units on their way ------------------------------------------------------------------------

LaneUnits::LaneUnits(const ShardSettings& settings, ShardOutput& output)
    : settings_(settings), output_(output) {}

void LaneUnits::submit(PendingUnit pending, CommitUnit unit, bool urgent) {
  const bool is_proposed = is_replicated() && !pending.records.empty();
  if (failing_ && !is_proposed) return on_failed(pending);
  if (urgent && beat_.is_gathering() && !answers_appends(pending)) beat_.hurry();
  if (settings_.planted ==
      (is_proposed ? PlantedFault::ack_before_majority : PlantedFault::ack_before_commit)) {
    std::erase_if(pending.replies, [this](PendingReply& reply) {
      if (!std::holds_alternative<hop::Committed>(reply.on_success)) return false;
      output_.hops[reply.place].push_back(reply.on_success);
      return true;
    });
  }
  pending.bytes = unit_bytes + unit.rows.size_bytes() + unit.parts.size() +
                  (unit.message ? unit.message->size() : 0);
  if (is_proposed) pending.bytes += replicated_.propose(pending, settings_.shared_payload_min);
  bytes_ += pending.bytes;
  filters_ += pending.filters;
  if (is_proposed) return replicated_.add(std::move(pending));
  unit.ticket = ++submitted_;
  unit.urgent = urgent;
  unit.is_deferrable = settings_.may_defer_writes && !urgent && is_deferrable(pending, unit.rows);
  is_last_deferrable_ = unit.is_deferrable;
  unit.gathers = beat_.is_gathering();
  output_.units.push_back(std::move(unit));
  pending_.push_back(std::move(pending));
}

void LaneUnits::sync_deferred() {
  if (is_last_deferrable_) submit({}, {}, true);
}

// Of the units that are not urgent, only the retained messages and the telemetry of QoS 0 may be
// lost. The commit of any other has effects that outlast a crash: a cursor lets the journal drop
// messages, and a cleared topic is not cleared again.
bool LaneUnits::is_deferrable(const PendingUnit& pending, const Batch& rows) {
  if (pending.request != 0 || !pending.replies.empty()) return false;
  if (pending.records.empty()) return !pending.retained.empty() && has_only_puts(rows);
  if (!pending.follows_report && !std::ranges::all_of(pending.records, is_telemetry)) return false;
  // Once a stream's rows are deferred, a crash makes its offsets jump. Retention must not cause
  // that where every report is synced.
  if (std::ranges::any_of(pending.records, holds_report)) has_deferrable_reports_ = true;
  return has_deferrable_reports_;
}

PendingUnit LaneUnits::take(const CommitOutcome& outcome) {
  NARU_CHECK(!pending_.empty());
  NARU_CHECK(outcome.ticket == submitted_ - pending_.size() + 1);
  journal_committed_ = std::max(journal_committed_, outcome.journal_number);
  PendingUnit pending = std::move(pending_.front());
  pending_.pop_front();
  bytes_ -= pending.bytes;
  filters_ -= pending.filters;
  for (PendingRecord& each : pending.records) each.journal_number = outcome.journal_number;
  return pending;
}

std::optional<PendingUnit> LaneUnits::take_replicated() {
  std::optional<PendingUnit> pending = replicated_.take_finished();
  if (!pending) return pending;
  bytes_ -= pending->bytes;
  filters_ -= pending->filters;
  return pending;
}

void LaneUnits::recycle(PendingUnit& finished) {
  for (PendingRecord& each : finished.records) {
    if (auto* const logged = std::get_if<StatesChanged>(&each.record.body))
      spare_changes_.give(std::move(logged->changes));
  }
  spare_records_.give(std::move(finished.records));
  spare_replies_.give(std::move(finished.replies));
}

void LaneUnits::shrink_spares() {
  spare_records_.shrink();
  spare_replies_.shrink();
  spare_changes_.shrink();
  replicated_.shrink_spares();
}

void LaneUnits::end_failing() {
  failing_ = false;
  output_.resume_commits = true;
}

// Clients of the lane are disconnected, and publishes are sent again to its next leader. A query
// that only waited for earlier units goes on.
void LaneUnits::answer_abandoned(PendingUnit& pending) {
  for (PendingReply& reply : pending.replies) {
    if (!std::holds_alternative<hop::LentQuery>(reply.on_success)) continue;
    output_.hops[reply.place].push_back(std::move(reply.on_success));
  }
  if (pending.request != 0) output_.answered.push_back({pending.request, true});
}

void LaneUnits::answer_committed(PendingUnit& pending) {
  if (pending.is_abandoned) return answer_abandoned(pending);
  for (PendingReply& reply : pending.replies) {
    output_.hops[reply.place].push_back(std::move(reply.on_success));
  }
  if (pending.request != 0) output_.answered.push_back({pending.request, false});
}

void LaneUnits::answer_failed(PendingUnit& pending) {
  for (PendingReply& reply : pending.replies) {
    if (auto* const publish = std::get_if<hop::Committed>(&reply.on_failure)) {
      publish->failure = failed_.note(publish->publisher, reply.place);
    }
    output_.hops[reply.place].push_back(std::move(reply.on_failure));
  }
  if (pending.request != 0) output_.answered.push_back({pending.request, true});
}

void LaneUnits::accept(const ReplyTo& reply) {
  if (reply.number == 0) return;
  failed_.hear(reply);
  output_.hops[reply.place].emplace_back(hop::Committed{reply.number, 0, {}, settings_.place()});
}

void LaneUnits::refuse(const ReplyTo& reply) {
  if (reply.number == 0) return;
  output_.hops[reply.place].emplace_back(hop::Committed{reply.number,
                                                        failed_.note(reply.publisher, reply.place),
                                                        reply.publisher, settings_.place()});
}

void LaneUnits::join(PendingUnit& pending, PendingUnit* other) {
  for (PendingReply& reply : pending.replies) {
    if (other != nullptr) {
      other->replies.push_back(std::move(reply));
    } else {
      output_.hops[reply.place].push_back(std::move(reply.on_success));
    }
  }
}

}  // namespace naru::broker
