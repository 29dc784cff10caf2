#include "broker/shard/loop/connection_log.hpp"

#include <limits>
#include <string>

#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

std::string expiry_text(std::uint32_t seconds) {
  return seconds == std::numeric_limits<std::uint32_t>::max() ? "never" : std::to_string(seconds);
}

}  // namespace

// As notices, which mosquitto's lines are, too.
void log_connection_changes(const std::vector<ConnectionChange>& changes) {
  for (const ConnectionChange& each : changes) {
    if (!each.reason.empty()) {
      log(Severity::notice, "client_disconnected",
          {{"client", each.client_id}, {"reason", each.reason}});
      continue;
    }
    log(Severity::notice, "client_connected",
        {{"client", each.client_id},
         {"address", each.address},
         {"user", each.user},
         {"protocol", mqtt::name(each.version)},
         {"clean", each.clean_start},
         {"keep_alive", each.keep_alive_s},
         {"session_expiry", expiry_text(each.session_expiry_s)}});
  }
}

}  // namespace naru::broker
