// broker/config/alert_catalog.hpp
//
// AlertCatalog has the alerts, trips and zones that are in force on a node.
//
// No IO. Immutable once it is shared. Made by AlertBook.
#pragma once

#include "broker/config/zone_catalog.hpp"

namespace naru::broker {

struct AlertCatalog {
  std::vector<AlertConfig> alerts;
  std::vector<TripConfig> trips;
  std::string alert_stream, trip_stream;
  ZoneCatalog zones;
  AlertSemantics semantics;
  std::shared_ptr<const AlertSet> alert_set;  // Null without alerts and trips.
  std::shared_ptr<const ZoneSet> zone_set;    // A copy of zones.in_force(), for the shards.
  // Set once the node has read the record set. Until then it may lack definitions of the API.
  bool is_confirmed = false;
};

}  // namespace naru::broker
