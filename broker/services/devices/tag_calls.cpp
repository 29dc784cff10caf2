// broker/services/devices/tag_calls.cpp
#include "broker/services/devices/tag_calls.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/control.hpp"
#include "broker/calls/fleet_calls.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/csv_table.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t tag_batch_devices = 128;  // Keeps a unit and a peer's request small.

using SheetRows = std::span<const TagSheet::Row* const>;

Json tags_call(const TagSheet& sheet, SheetRows rows, bool is_dry_run, std::size_t reserved) {
  Json call{
      {"op", "tags"}, {"dry_run", is_dry_run}, {"reserved", reserved}, {"keys", sheet.columns}};
  Json& list = call["rows"];
  for (const TagSheet::Row* const row : rows)
    list.push_back(Json::array({row->device, row->cells}));
  return call;
}

TagBatch batch_in_call(const Json& call) {
  TagBatch batch{{}, call.at("dry_run").get<bool>(), call.at("reserved").get<std::size_t>()};
  TagSheet sheet;
  sheet.columns = call.at("keys").get<CsvRecord>();
  for (const Json& row : call.at("rows"))
    batch.changes.push_back(
        sheet.change_of({0, row.at(0).get<Bytes>(), row.at(1).get<CsvRecord>()}));
  return batch;
}

Json tag_verdict_json(const TagVerdict& verdict) {
  return {{"status", verdict.status},   {"text", verdict.text},   {"place", verdict.place},
          {"changed", verdict.changed}, {"added", verdict.added}, {"unknown", verdict.unknown}};
}

void add_tag_verdict(const Json& answer, SheetRows rows, TagVerdict& total) {
  const auto number = [&](const char* name) { return answer.at(name).get<std::size_t>(); };
  total.changed += number("changed");
  total.added += number("added");
  total.unknown += number("unknown");
  total.status = answer.at("status").get<unsigned>();
  if (total.status == 200) return;
  const std::size_t line = rows[std::min(number("place"), rows.size() - 1)]->line;
  total.text = "line " + std::to_string(line) + ": " + answer.at("text").get<Bytes>();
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

awaitable<std::optional<TagVerdict>> apply_tag_sheet(Control* control, const TagSheet* sheet,
                                                     bool is_dry_run) {
  std::vector<std::vector<const TagSheet::Row*>> by_lane(cluster::lane_count);
  for (const TagSheet::Row& row : sheet->rows)
    by_lane[cluster::lane_of(row.device)].push_back(&row);
  TagVerdict total;
  for (std::size_t lane = 0; lane < by_lane.size(); ++lane) {
    const std::size_t added_elsewhere = total.added;
    for (SheetRows rest = by_lane[lane]; !rest.empty() && total.status == 200;) {
      const SheetRows rows = rest.first(std::min(rest.size(), tag_batch_devices));
      rest = rest.subspan(rows.size());
      const std::size_t reserved = is_dry_run ? total.added - added_elsewhere : 0;
      const std::optional<Json> answer = co_await call_leader(
          control, lane, tags_call(*sheet, rows, is_dry_run, reserved), answer_tags_call);
      if (!answer) co_return std::nullopt;
      add_tag_verdict(*answer, rows, total);
    }
  }
  co_return total;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
Answer answer_tags_call(Control* control, Json call) {
  const std::optional<TagVerdict> verdict = co_await commit_tags(control, batch_in_call(call));
  co_return verdict ? reply(tag_verdict_json(*verdict)) : not_committed();
}

}  // namespace naru::broker
