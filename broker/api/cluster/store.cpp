// /v1/store: what the store holds, and copies of it.

#include <filesystem>

#include <nlohmann/json.hpp>

#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/calls/control.hpp"
#include "broker/firmware/firmware_folder.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/firmware/firmware_catalogue.hpp"
#include "broker/services/streams/disk_users.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/lane_data.hpp"

namespace naru::broker {

namespace {

Json store_json(const StoreFacts& facts) {
  Json json;
  json["directory"] = facts.directory;
  json["format"] = facts.format;
  json["starts"] = facts.incarnation;
  Json& families = json["families"] = Json::array();
  for (const StoreFacts::Part& each : facts.families) {
    Json& family = families.emplace_back();
    family["name"] = each.name;
    family["rows"] = each.rows;
    family["bytes"] = each.bytes;
  }
  json["log_bytes"] = facts.log_bytes;
  json["buffer_bytes"] = facts.buffer_bytes;
  json["free_bytes"] = facts.free_bytes;
  json["full_in_s"] = facts.full_in ? Json(facts.full_in->count()) : Json(nullptr);
  json["write_rate_max"] = facts.write_rate_max;
  json["writes_stopped"] = facts.writes_stopped;
  const bool empty = facts.journal_first == 0;
  json["journal"]["first"] = empty ? Json(nullptr) : Json(facts.journal_first);
  json["journal"]["last"] = empty ? Json(nullptr) : Json(facts.journal_next - 1);
  return json;
}

// Returns 0 if the request has no such number.
Result<std::size_t> backups_to_keep(const Json& body) {
  constexpr std::uint64_t keep_max = 10'000;
  const Json keep = body.value("keep", Json{});
  if (keep.is_null()) return std::size_t{0};
  const std::uint64_t number = keep.is_number_unsigned() ? keep.get<std::uint64_t>() : 0;
  if (number >= 1 && number <= keep_max) return static_cast<std::size_t>(number);
  return Error{Errc::invalid, "keep must be a whole number from 1 to " + std::to_string(keep_max)};
}

awaitable<Result<BackupTold>> begin_taking(Control* control, std::string directory,
                                           std::size_t keep, bool is_cluster) {
  if (keep != 0) return control->back_up_in_series(std::move(directory), keep, is_cluster);
  if (is_cluster) return control->back_up_cluster(std::move(directory));
  return control->backup(std::move(directory));
}

// A node of a cluster can still be copying a file, and a witness has none.
std::vector<Bytes> describe_omitted_firmware(const storage::Definitions& records,
                                             const std::filesystem::path& backup) {
  std::vector<Bytes> warnings;
  std::error_code ignored;
  if (!std::filesystem::exists(backup / firmware_folder, ignored)) return warnings;  // A bucket.
  for (const FirmwareFile& file : firmware_files_in(records)) {
    if (file.key.empty() || std::filesystem::exists(backup / firmware_folder / file.key, ignored))
      continue;
    warnings.push_back("the backup lacks firmware " + file.name + ' ' + file.version +
                       ", because this node does not have the file; back up on a node that has "
                       "it, or run naru firmware add after a restore");
  }
  return warnings;
}

}  // namespace

// GET /v1/store
Answer get_store(Call call) {
  auto asking = call.control->store_facts();
  const StoreFacts facts = co_await std::move(asking);
  auto counting = find_disk_users(call.control, false);
  const DiskUsers users = co_await std::move(counting);
  const auto has_data = std::make_shared<bool>(false);
  auto scanning = call.control->read(
      [has_data](const storage::KvStore& store) { *has_data = storage::has_lane_rows(store); });
  co_await std::move(scanning);
  Json json = store_json(facts);
  json["has_data"] = *has_data;
  json["largest_users"] = disk_users_json(users);
  co_return reply(json);
}

Answer answer_backup_peer(Call call) {
  return call.control->answer_backup_step(std::move(call.request.body));
}

// POST /v1/store/backup and /v1/cluster/backup {"directory": "/absolute/path", "keep": 7}
Answer post_backup(Call call) {
  const auto body = parse_json(call.request.body);
  if (!body || !body->is_object() || !body->contains("directory") ||
      !(*body)["directory"].is_string()) {
    co_return refuse(400, "the body must be {\"directory\": \"/absolute/path\"}");
  }
  const auto directory = (*body)["directory"].get<std::string>();
  const Result<std::size_t> keep = backups_to_keep(*body);
  if (!keep) co_return refuse(keep.error());
  auto taking = begin_taking(call.control, directory, *keep, call.request.path[1] == "cluster");
  const Result<BackupTold> told = co_await std::move(taking);
  if (!told) {
    log(Severity::error, "backup_failed", {{"reason", told.error().text}});
    co_return refuse(told.error());
  }
  log(Severity::notice, "backup_taken", {{"directory", told->directory}, {"bytes", told->bytes}});
  Json json;
  json["directory"] = told->directory;
  json["taken_at"] = told->taken_at;
  json["files"] = told->files;
  json["bytes"] = told->bytes;
  for (const std::string& each : told->deleted)
    log(Severity::notice, "backup_deleted", {{"directory", each}});
  if (*keep != 0) json["deleted"] = told->deleted;
  if (call.mirror == nullptr || !call.mirror->records()) co_return reply(json, 201);
  const auto warnings = std::make_shared<std::vector<Bytes>>();
  auto checking = call.control->read([warnings, records = call.mirror->records(),
                                      path = told->directory](const storage::KvStore&) {
    *warnings = describe_omitted_firmware(*records, path);
  });
  co_await std::move(checking);
  if (!warnings->empty()) json["warnings"] = *warnings;
  co_return reply(json, 201);
}

}  // namespace naru::broker
