// broker/records/change_record.cpp
#include "broker/records/change_record.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/control.hpp"
#include "broker/config/record_kinds.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/records/record_mirror.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t change_wait_seconds = 30;

awaitable<Served<RecordDecision>> ready(Served<RecordDecision> decision) {
  co_return std::move(decision);
}

std::optional<HttpResponse> refuse_record_kind(const Control& control, BytesView name) {
  const RecordKind* const kind = find_record_kind(name);
  if (kind == nullptr) return refuse(500, "the table of record kinds lacks " + Bytes{name});
  if (!kind->needs) return std::nullopt;
  const Result<void> fits = require_feature(control.format().version, *kind->needs);
  return fits ? std::nullopt : std::optional{refuse(409, fits.error().text)};
}

// Returns the record as it was before the change.
awaitable<Served<RecordSet::Entry>> decide_and_commit(const Call* call, const RecordChange* change,
                                                      Patience patience) {
  while (true) {
    std::optional<RecordSet::Entry> entry =
        co_await read_record(call->control, Bytes{change->kind}, change->name);
    if (!entry) co_return std::unexpected{not_committed()};
    if (change->needs_mirror) {
      const bool is_current = co_await call->mirror->refresh();
      if (!is_current) co_return std::unexpected{not_committed()};
    }
    Served<RecordDecision> decision = co_await change->decide(*entry);
    if (!decision) co_return std::unexpected{std::move(decision.error())};
    if (!decision->writes) co_return std::move(*entry);
    RecordSet::Change write{Bytes{change->kind}, change->name, std::move(decision->value),
                            entry->version};
    const std::optional<RecordSet::Verdict> verdict =
        co_await commit_record(call->control, std::move(write), call->request.abandoned);
    if (!verdict) co_return std::unexpected{not_committed()};
    using enum RecordSet::Outcome;
    if (verdict->outcome == changed || verdict->outcome == missing) co_return std::move(*entry);
    if (verdict->outcome == full || patience.over())
      co_return std::unexpected{refuse_change(verdict->outcome)};
  }
}

}  // namespace

Decide decide_at_once(std::function<Served<RecordDecision>(const RecordSet::Entry&)> decide) {
  return
      [decide = std::move(decide)](const RecordSet::Entry& entry) { return ready(decide(entry)); };
}

void ChangedRecord::add_missing_to(Json& body) const {
  if (!missing.empty()) body["missing"] = missing;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<Served<ChangedRecord>> change_record(Call call, RecordChange change) {
  if (auto refusal = refuse_record_kind(*call.control, change.kind))
    co_return std::unexpected{std::move(*refusal)};
  const Patience patience{call.request, change_wait_seconds};
  std::shared_ptr<void> lock;
  if (!change.is_urgent) {
    lock = co_await call.mirror->lock(patience);
    if (!lock) co_return std::unexpected{refuse_change(RecordSet::Outcome::busy)};
  }
  Served<RecordSet::Entry> before = co_await decide_and_commit(&call, &change, patience);
  lock.reset();
  if (!before) co_return std::unexpected{std::move(before.error())};
  ChangedRecord changed{std::move(*before), {}};
  changed.missing = co_await call.mirror->announce_change();
  co_return changed;
}

}  // namespace naru::broker
