// broker/api/peer_calls.cpp
#include "broker/api/peer_calls.hpp"

#include <array>

#include "broker/api/clients/delivery_explanation.hpp"
#include "broker/api/devices/unknown_names.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/services/backup/decision_notes.hpp"
#include "broker/services/backup/erasure_replay.hpp"
#include "broker/services/bans/ban_records.hpp"
#include "broker/services/campaigns/rollout_calls.hpp"
#include "broker/services/commands/command_calls.hpp"
#include "broker/services/commands/sender_calls.hpp"
#include "broker/services/devices/tag_calls.hpp"
#include "broker/services/firmware/copy_calls.hpp"
#include "broker/services/firmware/count_versions.hpp"
#include "broker/services/firmware/download_check.hpp"
#include "broker/services/streams/give_way_calls.hpp"
#include "broker/services/streams/stream_bytes.hpp"
#include "broker/services/streams/stream_starts.hpp"
#include "broker/services/tokens/token_changes.hpp"
#include "broker/session/leader/record_set.hpp"
#include "broker/text/json/json_scan.hpp"

namespace naru::broker {
namespace {

struct PeerCallRow {
  BytesView op;
  Answer (*answer)(Call) = nullptr;
  BytesView owner{};  // For a call of call_owner(): the key whose lane this node must lead.
  BytesView field{};  // If set, the row takes only a request that has this field.
};

template <class C>
constexpr PeerCallRow row_of(BytesView owner = {}, BytesView field = {}) {
  return {C::op, answer_call<C>, owner, field};
}

// The first row that fits takes the request.
constexpr std::array peer_call_rows{
    row_of<FindNames>({}, "find_names"),
    row_of<SelectDevices>(),
    row_of<CountCommands>(),
    row_of<ApplyBatch>(),
    row_of<VisitSent>(),
    row_of<JudgeDevices>(),
    row_of<ApplyTags>(),
    row_of<FindReadDenial>(),
    row_of<RedeemTicket>(),
    row_of<CountVersions>(),
    row_of<ListFirmwareCopies>(),
    row_of<ReadFirmwarePiece>(),
    row_of<CheckFirmwareCopy>(),
    row_of<SumStreamBytes>(),
    row_of<ListStreamStarts>(),
    row_of<MeasureYield>(),
    row_of<ApplyGiveWay>(),
    row_of<CountBanned>(),
    row_of<RepeatErasure>(),
    row_of<StoreDecision>(RecordSet::key),
    row_of<StoreLogout>(RecordSet::key),
};

// It only scans the body, which the row's function then parses.
const PeerCallRow* find_peer_call(BytesView body) {
  const JsonSpan op = json_value_at(body, {Bytes{"op"}});
  if (op.kind != JsonSpan::Kind::text) return nullptr;
  Bytes scratch;
  const BytesView name = said(op, scratch);
  const auto* const found = std::ranges::find_if(peer_call_rows, [&](const PeerCallRow& row) {
    return row.op == name && (row.field.empty() || json_value_at(body, {Bytes{row.field}}).kind !=
                                                       JsonSpan::Kind::missing);
  });
  return found == peer_call_rows.end() ? nullptr : found;
}

}  // namespace

Answer answer_peer_call(Call call) {
  const PeerCallRow* const row = find_peer_call(call.request.body);
  if (row == nullptr) co_return refuse(400, "this node does not know the call; upgrade it");
  if (row->owner.empty()) co_return co_await row->answer(std::move(call));
  Bytes key{row->owner};
  co_return co_await call_lane(std::move(call), std::move(key), row->answer);
}

}  // namespace naru::broker
