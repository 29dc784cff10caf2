// broker/app/pipeline/alert_book.cpp
#include "broker/app/pipeline/alert_book.hpp"

#include "storage/base/check.hpp"

namespace naru::broker {

void AlertBook::use(const AlertingConfig& config, bool is_confirmed) {
  const std::shared_ptr<const AlertCatalog> old = catalog();
  AlertCatalog next{config, old->alert_set, old->zone_set, is_confirmed};
  if (config.alerts.empty() && config.trips.empty()) {
    next.alert_set = nullptr;
  } else if (config.alerts != old->alerts || config.trips != old->trips) {
    auto compiled = compile_alerts(config.alerts, config.trips);
    NARU_CHECK(static_cast<bool>(compiled));
    next.alert_set = std::move(*compiled);
  }
  if (!next.zone_set || config.zones != old->zones) next.zone_set = collect_zones(config.zones);
  const std::lock_guard lock{mutex_};
  catalog_ = std::make_shared<const AlertCatalog>(std::move(next));
}

std::shared_ptr<const AlertCatalog> AlertBook::catalog() const {
  const std::lock_guard lock{mutex_};
  return catalog_;
}

}  // namespace naru::broker
