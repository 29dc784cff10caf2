// broker/api/cluster/backup_routes.cpp
#include "broker/api/cluster/backup_routes.hpp"

#include <nlohmann/json.hpp>

#include "broker/services/backup/backup_schedule.hpp"
#include "broker/services/set/service_set.hpp"

namespace naru::broker {
namespace {

HttpResponse refuse_without_schedule() {
  return refuse(409,
                "no backups are scheduled; add a section such as `backup /backup` to the "
                "configuration of every node, and restart narud");
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
Answer list_scheduled_backups(Call call) {
  const BackupSchedule* const schedule = call.services->backups;
  if (schedule == nullptr) co_return refuse_without_schedule();
  Json json{{"destination", schedule->destination()}, {"is_running", schedule->is_busy()}};
  if (!schedule->failure().empty()) json["failure"] = schedule->failure();
  if (const auto& backups = schedule->backups()) json["backups"] = describe_backups(*backups);
  co_return reply(json);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
Answer request_scheduled_backup(Call call) {
  BackupSchedule* const schedule = call.services->backups;
  if (schedule == nullptr) co_return refuse_without_schedule();
  co_return reply(Json{{"requested_at", schedule->request_backup()}}, 202);
}

}  // namespace naru::broker
