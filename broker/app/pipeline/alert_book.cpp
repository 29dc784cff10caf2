// broker/app/pipeline/alert_book.cpp
#include "broker/app/pipeline/alert_book.hpp"

#include "broker/config/config.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {

void AlertBook::use(const Config& config, const ZoneCatalog& zones, bool is_confirmed) {
  const std::shared_ptr<const AlertCatalog> old = catalog();
  AlertCatalog next{.alerts = config.alerts,
                    .trips = config.trips,
                    .alert_stream = config.alert_stream,
                    .trip_stream = config.trip_stream,
                    .zones = zones,
                    .semantics = alert_semantics_of(config),
                    .alert_set = old->alert_set,
                    .zone_set = std::make_shared<const ZoneSet>(zones.in_force()),
                    .is_confirmed = is_confirmed};
  if (config.alerts.empty() && config.trips.empty()) {
    next.alert_set = nullptr;
  } else if (config.alerts != old->alerts || config.trips != old->trips ||
             next.semantics != old->semantics) {
    auto compiled = compile_alerts(config.alerts, config.trips, next.semantics);
    NARU_CHECK(static_cast<bool>(compiled));
    next.alert_set = std::move(*compiled);
  }
  const std::lock_guard lock{mutex_};
  catalog_ = std::make_shared<const AlertCatalog>(std::move(next));
}

std::shared_ptr<const AlertCatalog> AlertBook::catalog() const {
  const std::lock_guard lock{mutex_};
  return catalog_;
}

}  // namespace naru::broker
