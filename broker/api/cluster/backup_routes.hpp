// broker/api/cluster/backup_routes.hpp
//
// /v1/backups: the backups of the section `backup`. The destination's writer answers.
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer list_scheduled_backups(Call call);
Answer request_scheduled_backup(Call call);

}  // namespace naru::broker
