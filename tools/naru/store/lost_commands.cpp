// tools/naru/store/lost_commands.cpp
#include "tools/naru/store/lost_commands.hpp"

#include <algorithm>
#include <set>
#include <tuple>

#include "broker/session/command/ledger.hpp"
#include "broker/session/state/lane_state.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/tables/journal.hpp"
#include "storage/tables/lane_rows.hpp"
#include "storage/tables/schema.hpp"

namespace naru::tools {
namespace {

// The lane, the session and the number in its queue.
using QueuePlaces = std::set<std::tuple<std::uint16_t, storage::SessionNumber, std::uint64_t>>;

bool may_be_lost(const storage::KvStore& store, Gaps gaps, std::uint16_t lane,
                 storage::DeviceRowName name) {
  const storage::Body body = storage::device_row_body(name, {});
  const auto* const base = std::get_if<storage::ConsumerPut>(&body);
  const auto family = base != nullptr ? storage::Family::stream : storage::Family::session;
  const Bytes key = base != nullptr
                        ? storage::consumer_key(lane, base->stream, base->consumer)
                        : storage::device_key(lane, static_cast<std::uint8_t>(name.kind), name.id);
  const auto row = store.get(family, key);
  return !(row && *row) && std::ranges::any_of(gaps, [&](const ReadableRows::Gap& gap) {
    return !is_in_blobs(gap) && touches_prefix(gap, family, key);
  });
}

// Returns the places of all commands in the ledger.
Result<QueuePlaces> cancel_unguarded(const storage::KvStore& store, Gaps gaps, WallMillis now,
                                     storage::Batch& batch) {
  using Kind = storage::DeviceRowKind;
  constexpr std::array checks{Kind::guard, Kind::waiting_guard, Kind::timed_guard, Kind::sender};
  QueuePlaces places;
  const auto rows = store.scan(storage::Family::ledger, {}, {});
  for (; rows->valid(); rows->next()) {
    storage::CommandRow command;
    if (!storage::decode_command(rows->value(), command) || command.steps.empty())
      return Error{Errc::corrupt, "the store has a command that this release cannot read"};
    const std::uint16_t lane = ByteReader{rows->key()}.u16();
    places.emplace(lane, command.session, command.queue_number);
    const Bytes name = broker::name_in(command.device, command.id);
    const auto is_lost = [&](Kind kind) { return may_be_lost(store, gaps, lane, {kind, name}); };
    if (broker::has_ended(broker::state_of(command)) || std::ranges::none_of(checks, is_lost))
      continue;
    command.steps.push_back({storage::CommandState::cancelled, now});
    command.result = R"({"reason":"a store repair may have lost its guard or sender"})";
    batch.put(storage::Family::ledger, rows->key(), storage::encode_command(command));
  }
  if (const auto status = rows->status(); !status) return status.error();
  return places;
}

// A queue does not mark its commands. See LaneCommands::make_message() and as_aws_command().
bool is_command_message(const storage::MessageView& message) {
  return message.sender.empty() &&
         (message.topic.starts_with("$aws/commands/") ||
          message.properties.find(Bytes{message.topic} + "/reply") != BytesView::npos);
}

Result<void> delete_unlisted(const storage::KvStore& store, Gaps gaps, const QueuePlaces& listed,
                             storage::Batch& batch) {
  const auto rows = store.scan(storage::Family::journal, {}, {});
  for (; rows->valid(); rows->next()) {
    storage::JournalEntry entry;
    if (!storage::decode_journal_entry(rows->value(), entry) || entry.parts.size() != 1) continue;
    const storage::JournalPart& part = entry.parts.front();
    const auto is_in_lane = [&](const ReadableRows::Gap& gap) {
      return touches_prefix(gap, storage::Family::ledger, storage::lane_prefix(part.head.lane));
    };
    if (part.references.size() != 1 || std::ranges::none_of(gaps, is_in_lane) ||
        listed.contains({part.head.lane, part.references[0].session, part.references[0].number}))
      continue;
    const auto message = storage::read_journal_message(store, rows->value());
    if (!message) return message.error();
    if (*message && is_command_message((*message)->view()))
      batch.erase(storage::Family::journal, rows->key());
  }
  return rows->status();
}

}  // namespace

Result<void> withdraw_incomplete_commands(storage::KvStore& store, Gaps gaps, WallMillis now) {
  storage::Batch batch;
  const Result<QueuePlaces> listed = cancel_unguarded(store, gaps, now, batch);
  if (!listed) return listed.error();
  if (auto deleted = delete_unlisted(store, gaps, *listed, batch); !deleted) return deleted;
  return store.commit(batch, storage::Durability::synced);
}

}  // namespace naru::tools
