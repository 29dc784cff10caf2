// broker/services/backup/decision_notes.cpp
#include "broker/services/backup/decision_notes.hpp"

#include "broker/calls/peer_call.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/services/set/service_set.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "storage/base/features_6.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

bool ships_decisions(const Call& call) {
  return call.services != nullptr && call.services->decisions != nullptr &&
         require_feature(call.control->format().version, feature::noted_decisions).has_value();
}

}  // namespace

// NOLINTBEGIN(performance-unnecessary-value-param): coroutines.
awaitable<bool> note_decision(Call call, Decision decision) {
  constexpr std::uint64_t note_seconds = 10;
  if (!ships_decisions(call)) co_return true;
  decision.at = call.control->wall();
  call.request.abandoned = [] { return false; };  // The decision stands without its caller.
  const StoreDecision::Request request{encode_hex(random_bytes(16)), encode_decision(decision)};
  const Bytes key{RecordSet::key};
  const Served<StoreDecision::Reply> stored =
      co_await call_owner<StoreDecision>(std::move(call), key, request, note_seconds);
  if (!stored) log(Severity::warning, "decision_not_noted", {{"text", reason_of(stored.error())}});
  co_return stored.has_value();
}

awaitable<Served<StoreDecision::Reply>> StoreDecision::serve(Call call, Request request) {
  // Without a shipper, nothing would delete the record.
  if (!ships_decisions(call)) {
    co_return std::unexpected{refuse(
        503, "the leader of the record set ships no decisions; give all nodes the section backup")};
  }
  RecordSet::Change change{Bytes{decision_kind}, std::move(request.name), std::move(request.value),
                           std::nullopt};
  const std::optional<RecordSet::Verdict> verdict =
      co_await commit_record(call.control, std::move(change), call.request.abandoned);
  if (!verdict) co_return std::unexpected{not_committed()};
  if (verdict->outcome != RecordSet::Outcome::changed)
    co_return std::unexpected{refuse_change(verdict->outcome)};
  co_return Reply{};
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace naru::broker
