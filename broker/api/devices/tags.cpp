// broker/api/devices/tags.cpp
//
// The routes of device tags.
#include <nlohmann/json.hpp>

#include "broker/api/call/memory_check.hpp"
#include "broker/api/devices/device_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/net/http/json_fields.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/services/devices/tag_calls.hpp"
#include "broker/services/devices/tag_input.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

HttpResponse reply_with_tags(const Bytes& device, const DeviceTags& tags) {
  return reply(Json{{"device", device}, {"tags", tags_json(tags.tags)}});
}

Result<TagChange> parse_tag_request(const HttpRequest& request) {
  const Bytes& device = request.path[2];
  if (const auto checked = check_device(device); !checked) return checked.error();
  // A client may put back the object that it has read.
  JsonFields fields{request.body, "tags device", R"({"tags":{"depot":"north"}})"};
  fields.require(fields.text("device").value_or(device) == device,
                 "device differs from the id in the path; omit it");
  if (const auto& error = fields.error()) return *error;
  const Json* const object = fields.find("tags");
  auto tags = parse_tags_json(object != nullptr ? *object : Json{});
  if (!tags) return tags.error();
  return TagChange{device, std::move(*tags), request.method == "PUT"};
}

Result<TagSheet> parse_tag_file(BytesView saved) {
  auto sheet = TagSheet::parse(saved);
  if (!sheet) return sheet;
  for (const TagSheet::Row& row : sheet->rows) {
    if (const auto checked = check_device(row.device); !checked)
      return Error{Errc::invalid, "line " + std::to_string(row.line) + ": " + checked.error().text};
  }
  return sheet;
}

HttpResponse refuse_import(const std::optional<TagSheetVerdict>& verdict, bool has_begun) {
  const Bytes cause =
      verdict ? verdict->text : "a lane has no leader or cannot store; see naru status";
  if (has_begun) return refuse(503, "the import stopped part-way, so repeat it: " + cause);
  return refuse(verdict ? verdict->status : 503, "no tag was changed: " + cause);
}

HttpResponse reply_with_import(const TagSheet& sheet, const TagSheetVerdict& verdict,
                               bool is_dry_run) {
  Json json{{"devices", sheet.rows.size()},
            {"changed", verdict.changed},
            {"unknown", verdict.unknown},
            {"keys", sheet.columns},
            {"dry_run", is_dry_run}};
  if (!verdict.has_details) return reply(json);
  Json removals = Json::array(), unknown_ids = Json::array();
  for (const auto& [row, column] : verdict.removals)
    removals.push_back(Json{{"device", row->device}, {"key", sheet.columns.at(column)}});
  for (const TagSheet::Row* const row : verdict.unknown_rows) unknown_ids.push_back(row->device);
  json["removed"] = verdict.removed;
  json["removals"] = std::move(removals);
  json["unknown_ids"] = std::move(unknown_ids);
  return reply(json);
}

}  // namespace

// GET /v1/devices/DEVICE/tags
Answer get_tags(Call call) {
  const Bytes device = call.request.path[2];
  Question<DeviceTags> question = [device](ShardCore& core) {
    const LaneState& lane = core.lanes().lane(cluster::lane_of(device));
    return decode_tags(lane.devices().find({DeviceRowKind::tags, device}));
  };
  const DeviceTags tags =
      co_await ask<DeviceTags>(call.control, call.control->shard_of(device), std::move(question));
  co_return reply_with_tags(device, tags);
}

// PUT and PATCH /v1/devices/DEVICE/tags
Answer change_tags(Call call) {
  auto change = parse_tag_request(call.request);
  if (!change) co_return refuse(change.error());
  if (!std::ranges::all_of(change->tags, [](const DeviceTag& tag) { return tag.value.empty(); })) {
    if (auto refusal = refuse_without_memory(*call.control, "tags")) co_return std::move(*refusal);
  }
  TagBatch batch;
  batch.changes.push_back(std::move(*change));
  const std::optional<TagVerdict> verdict = co_await commit_tags(call.control, std::move(batch));
  if (!verdict) co_return not_committed();
  if (verdict->status != 200) co_return refuse(verdict->status, verdict->text);
  co_return reply_with_tags(call.request.path[2], verdict->last);
}

// POST /v1/tags?dry_run=
Answer import_tags(Call call) {
  const auto is_dry_run = flag_parameter(call.request.query, "dry_run");
  if (!is_dry_run) co_return refuse(is_dry_run.error());
  if (auto refusal = refuse_without_memory(*call.control, "tags")) co_return std::move(*refusal);
  // Parsing a large file would stall this shard, so the reader thread does it.
  const auto parsed = std::make_shared<Result<TagSheet>>(TagSheet{});
  std::function<void(const storage::KvStore&)> parse =
      [parsed, saved = std::move(call.request.body)](const storage::KvStore& /*store*/) {
        *parsed = parse_tag_file(saved);
      };
  co_await call.control->read(std::move(parse));
  if (!*parsed)
    co_return refuse(
        400, "no tag was changed, because the CSV file is not valid: " + parsed->error().text);
  const TagSheet& sheet = **parsed;
  // Lanes commit separately, so all of them check their limits before the first one writes.
  const auto checked = co_await apply_tag_sheet(call.control, &sheet, true);
  if (!checked || checked->status != 200) co_return refuse_import(checked, false);
  if (!*is_dry_run) {
    const auto written = co_await apply_tag_sheet(call.control, &sheet, false);
    if (!written || written->status != 200) co_return refuse_import(written, true);
  }
  co_return reply_with_import(sheet, *checked, *is_dry_run);
}

}  // namespace naru::broker
