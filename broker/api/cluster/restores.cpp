// /v1/store/acknowledge: ends the problem that a restore has left in the status. That problem does
// not affect readiness, since devices must connect while the operator repeats the lost decisions.

#include <nlohmann/json.hpp>

#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/records/change_record.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/start/restore_record.hpp"
#include "broker/start/restore_terms.hpp"

namespace naru::broker {

Bytes restore_problem(const Call& call) {
  return call.mirror != nullptr ? undone_decisions_problem(call.mirror->records().get()) : Bytes{};
}

// POST /v1/store/acknowledge
// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
Answer acknowledge_restore(Call call) {
  const bool is_current = co_await call.mirror->refresh();
  if (!is_current) co_return not_committed();
  const auto decide = [](const RecordSet::Entry& entry) -> Served<RecordDecision> {
    RestoreRecord record = RestoreRecord::decode(entry.value);
    if (record.undone_since == 0) return RecordDecision::keep();
    record.undone_since = 0;
    return RecordDecision::put(record.encode());
  };
  RecordChange change{restore_kind, newest_restore_name(call.mirror->records().get()),
                      decide_at_once(decide)};
  Served<ChangedRecord> changed = co_await change_record(call, std::move(change));
  if (!changed) co_return std::move(changed.error());
  Json body;
  body["acknowledged"] = RestoreRecord::decode(changed->before.value).undone_since != 0;
  changed->add_missing_to(body);
  co_return reply(body);
}

}  // namespace naru::broker
