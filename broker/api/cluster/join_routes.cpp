// broker/api/cluster/join_routes.cpp
#include "broker/api/cluster/join_routes.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/peer_call.hpp"
#include "broker/records/change_record.hpp"
#include "broker/services/tokens/join_token_id.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t token_id_bytes = 8;

}  // namespace

Answer get_join_token_id(Call call) { return answer_call<ReadJoinTokenId>(std::move(call)); }

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
Answer replace_join_token_id(Call call) {
  if (call.control->lanes() == nullptr) co_return refuse_without_cluster();
  const Json record{{"id", encode_hex(random_bytes(token_id_bytes))}};
  const auto decide = [&](const RecordSet::Entry&) -> Served<RecordDecision> {
    return RecordDecision::put(dump(record));
  };
  RecordChange change{join_kind, Bytes{join_record}, decide_at_once(decide)};
  change.is_urgent = true;
  change.needs_mirror = false;
  // A join reads the record from its leader, so a node that misses the change does not matter.
  Served<ChangedRecord> changed = co_await change_record(call, std::move(change));
  co_return changed ? reply(record) : std::move(changed.error());
}

}  // namespace naru::broker
