// broker/app/watch/flapping_watch.cpp
#include "broker/app/watch/flapping_watch.hpp"

#include <utility>

#include "broker/services/clients/flapping_clients.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

void FlappingWatch::update(const std::vector<FlappingClient>& clients) {
  constexpr std::size_t shown_max = 5, new_lines_max = 5;
  const std::set<Bytes> before = std::exchange(logged_, {});
  std::size_t new_lines = 0;
  warnings_.clear();
  for (const FlappingClient& each : clients) {
    if (warnings_.size() < shown_max)
      warnings_.push_back("client '" + each.client_id + "' " + describe_flapping(each));
    if (!before.contains(each.client_id)) {
      if (++new_lines > new_lines_max) continue;  // A later update logs it.
      log(Severity::warning, "client_flapping",
          {{"client", each.client_id},
           {"address", each.address},
           {"connects", each.connects},
           {"takeovers", each.takeovers}});
    }
    logged_.insert(each.client_id);
  }
  if (clients.size() <= shown_max) return;
  warnings_.push_back("more clients reconnect all the time, at least " +
                      std::to_string(clients.size() - shown_max) +
                      "; see client_flapping in the log");
}

}  // namespace naru::broker
