// broker/services/devices/tag_calls.cpp
#include "broker/services/devices/tag_calls.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/ask.hpp"
#include "broker/calls/control.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/csv_table.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t tag_batch_devices = 128;  // Keeps a unit and a peer's request small.

using SheetRows = std::span<const TagSheet::Row* const>;

ApplyTags::Details find_tag_details(ShardCore& core, const std::vector<TagChange>& changes) {
  ApplyTags::Details details;
  for (std::size_t row = 0; row < changes.size(); ++row) {
    const TagChange& change = changes[row];
    LaneState& lane = core.lanes().lane(cluster::lane_of(change.device));
    if (!core.fleet().presence().describe(lane, change.device)) details.unknown_rows.push_back(row);
    const DeviceTags current =
        decode_tags(lane.devices().find({DeviceRowKind::tags, change.device}));
    for (std::size_t column = 0; column < change.tags.size(); ++column) {
      const auto& [key, value] = change.tags[column];
      if (value.empty() && current.find(key) != nullptr) details.removals.emplace_back(row, column);
    }
  }
  return details;
}

template <class Entry>
void list_if_among_first(std::set<Entry>& listed, Entry entry) {
  listed.insert(entry);
  if (listed.size() > TagSheetVerdict::listed_max) listed.erase(std::prev(listed.end()));
}

void add_tag_details(const ApplyTags::Details& details, SheetRows rows, TagSheetVerdict& total) {
  total.removed += details.removals.size();
  for (const auto& [row, column] : details.removals) {
    if (row < rows.size()) list_if_among_first(total.removals, {rows[row], column});
  }
  for (const std::size_t row : details.unknown_rows) {
    if (row < rows.size()) list_if_among_first(total.unknown_rows, rows[row]);
  }
}

void add_tag_verdict(const ApplyTags::Reply& answer, SheetRows rows, TagSheetVerdict& total) {
  if (answer.details) add_tag_details(*answer.details, rows, total);
  total.has_details = total.has_details && answer.details;
  total.changed += answer.changed;
  total.added += answer.added;
  total.unknown += answer.unknown;
  total.status = answer.status;
  if (total.status == 200) return;
  const std::size_t line = rows[std::min(answer.place, rows.size() - 1)]->line;
  total.text = "line " + std::to_string(line) + ": " + answer.text;
}

}  // namespace

Json tags_json(const std::vector<DeviceTag>& tags) {
  Json object = Json::object();
  for (const auto& [key, value] : tags) object[key] = value;
  return object;
}

awaitable<std::optional<TagVerdict>> commit_tags(Control* control, TagBatch batch) {
  const std::uint16_t shard = control->shard_of(batch.changes.at(0).device);
  const auto verdict = std::make_shared<TagVerdict>();
  std::function<bool(ShardCore&, std::uint64_t)> change =
      [batch = std::move(batch), verdict](ShardCore& core, std::uint64_t request) {
        *verdict = change_lane_tags(core.lanes(), core.fleet(), batch, request);
        return true;
      };
  const bool is_committed = co_await control->commit(shard, std::move(change));
  if (!is_committed) co_return std::nullopt;
  co_return std::move(*verdict);
}

awaitable<std::optional<TagSheetVerdict>> apply_tag_sheet(Control* control, const TagSheet* sheet,
                                                          bool is_dry_run) {
  std::vector<std::vector<const TagSheet::Row*>> by_lane(cluster::lane_count);
  for (const TagSheet::Row& row : sheet->rows)
    by_lane[cluster::lane_of(row.device)].push_back(&row);
  TagSheetVerdict total;
  for (std::size_t lane = 0; lane < by_lane.size(); ++lane) {
    const std::size_t added_elsewhere = total.added;
    for (SheetRows rest = by_lane[lane]; !rest.empty() && total.status == 200;) {
      const SheetRows rows = rest.first(std::min(rest.size(), tag_batch_devices));
      rest = rest.subspan(rows.size());
      const std::size_t reserved = is_dry_run ? total.added - added_elsewhere : 0;
      ApplyTags::Request request{is_dry_run, reserved, sheet->columns};
      for (const TagSheet::Row* const row : rows)
        request.rows.emplace_back(row->device, row->cells);
      const auto answer =
          co_await call_leader<ApplyTags>(own_call(control), lane, std::move(request));
      if (!answer) co_return std::nullopt;
      add_tag_verdict(*answer, rows, total);
    }
  }
  co_return total;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<Served<ApplyTags::Reply>> ApplyTags::serve(Call call, Request request) {
  TagBatch batch{{}, request.dry_run, request.reserved};
  TagSheet sheet;
  sheet.columns = std::move(request.keys);
  for (auto& [device, cells] : request.rows)
    batch.changes.push_back(sheet.change_of({0, std::move(device), std::move(cells)}));
  const std::optional<TagVerdict> verdict = co_await commit_tags(call.control, batch);
  if (!verdict) co_return std::unexpected{not_committed()};
  Reply answer{verdict->status,  verdict->text,  verdict->place,
               verdict->changed, verdict->added, verdict->unknown};
  if (request.dry_run) {
    const std::uint16_t shard = call.control->shard_of(batch.changes.front().device);
    Question<Details> question = [changes = std::move(batch.changes)](ShardCore& core) {
      return find_tag_details(core, changes);
    };
    answer.details = co_await ask<Details>(call.control, shard, std::move(question));
  }
  co_return answer;
}

}  // namespace naru::broker
