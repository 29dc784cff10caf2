// broker/app/pipeline/alert_book.hpp
//
// AlertBook has the alerts, trips and zones in force. A compiled set keeps its address until its
// sections or their AlertSemantics change, so a shard can skip an unrelated change.
//
// No IO. Any thread, but one change at a time. Owned by Reloader.
#pragma once

#include <mutex>

#include "broker/config/alert_catalog.hpp"

namespace naru::broker {

class AlertBook {
 public:
  // REQUIRES: `config` comes from with_definitions() of a valid file.
  void use(const Config& config, const ZoneCatalog& zones, bool is_confirmed);
  std::shared_ptr<const AlertCatalog> catalog() const;

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const AlertCatalog> catalog_ = std::make_shared<AlertCatalog>();
};

}  // namespace naru::broker
