// broker/app/backup/backup_calls.cpp
#include "broker/app/backup/backup_calls.hpp"

#include "broker/calls/wire_json.hpp"

namespace naru::broker {

HttpRequest BackupStep::to_request(const Request& request) {
  return make_request("POST", "/v1/internal/backup", dump(Json(request)));
}

}  // namespace naru::broker
