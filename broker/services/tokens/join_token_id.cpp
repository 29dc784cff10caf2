// broker/services/tokens/join_token_id.cpp
#include "broker/services/tokens/join_token_id.hpp"

#include "broker/calls/full_disk.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/records/record_calls.hpp"
#include "storage/base/features_6.hpp"

namespace naru::broker {

HttpResponse refuse_without_cluster() {
  return refuse(409, "this node is not in a cluster; run naru cluster create");
}

// NOLINTBEGIN(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<JoinTokenId> ReadJoinTokenId::serve(Call call, Request /*request*/) {
  // The id while there is no record. Tokens are derived from it, so it must not change.
  constexpr BytesView first_token_id = "1";
  if (call.control->lanes() == nullptr) co_return std::unexpected{refuse_without_cluster()};
  const std::optional<RecordSet::Entry> entry =
      co_await read_record(call.control, Bytes{join_kind}, Bytes{join_record});
  if (!entry) co_return std::unexpected{not_committed()};
  if (entry->version == 0) co_return Reply{Bytes{first_token_id}};
  co_return decode_wire<Reply>(entry->value).value_or(Reply{});
}

awaitable<JoinTokenId> read_join_token_id(Call from) {
  const auto fits = require_feature(from.control->format().version, feature::join_tokens);
  if (!fits) co_return std::unexpected{refuse(409, fits.error().text)};
  const Bytes key{RecordSet::key};
  const ReadJoinTokenId::Request request{};
  JoinTokenId current = co_await call_owner<ReadJoinTokenId>(from, key, request);
  if (!current) current.error() = explain_full_disk(*from.control, std::move(current.error()));
  co_return current;
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace naru::broker
