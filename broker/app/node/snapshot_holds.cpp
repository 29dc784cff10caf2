// broker/app/node/snapshot_holds.cpp
#include "broker/app/node/snapshot_holds.hpp"

#include <filesystem>

#include "broker/session/leader/rollback_holds.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace {
constexpr const char* hold_request_file = "/hold_commands";
}  // namespace

Result<void> hold_commands_if_asked(const std::string& data_directory, const RecoveryTarget& target,
                                    NodeStore& store, WallMillis now) {
  const std::string path = data_directory + hold_request_file;
  if (std::error_code ignored; !std::filesystem::exists(path, ignored)) return {};
  auto supported =
      require_feature(store.node.format_version(), feature::restored_holds, "the file " + path);
  if (!supported) return supported;
  storage::CommitUnit unit;
  for (LaneId id = 0; id < cluster::lane_count; ++id) {
    if (!target.leads(id)) continue;
    for (storage::Body& hold : hold_after_rollback(target.lane(id), now))
      storage::write_record({{.lane = id}, std::move(hold)}, unit);
  }
  store.first_rows.append(unit.rows);
  return {};
}

void remove_hold_request(const std::string& data_directory) {
  std::error_code ignored;
  std::filesystem::remove(data_directory + hold_request_file, ignored);
}

}  // namespace naru::broker
