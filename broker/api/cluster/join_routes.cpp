// broker/api/cluster/join_routes.cpp
#include "broker/api/cluster/join_routes.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/control.hpp"
#include "broker/records/change_record.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"

namespace naru::broker {
namespace {

constexpr BytesView join_kind = "$join", join_record = "token";
// The id while there is no record. Tokens are derived from it, so it must not change.
constexpr BytesView first_token_id = "1";
constexpr std::size_t token_id_bytes = 8;

HttpResponse refuse_without_cluster() {
  return refuse(409, "this node is not in a cluster; run naru cluster create");
}

}  // namespace

// NOLINTBEGIN(performance-unnecessary-value-param): a coroutine keeps its arguments.
Answer get_join_token_id(Call call) {
  if (call.control->lanes() == nullptr) co_return refuse_without_cluster();
  const std::optional<RecordSet::Entry> entry =
      co_await read_record(call.control, Bytes{join_kind}, Bytes{join_record});
  if (!entry) co_return not_committed();
  if (entry->version == 0) co_return reply(Json{{"id", first_token_id}});
  co_return reply(parse_json(entry->value).value_or(Json::object()));
}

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
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace naru::broker
