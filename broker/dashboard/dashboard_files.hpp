// broker/dashboard/dashboard_files.hpp
//
// DashboardFiles answers the requests for the dashboard's page, script and styles. They hold no
// data of the broker, so they need no credential.
//
// No IO. Any thread. It copies a file for each response.
#pragma once

#include "broker/net/http/http_message.hpp"

namespace naru::broker {

struct MapTiles {
  Bytes url;  // Empty, or accepted by fault_of_tile_url().
  Bytes attribution;
};

class DashboardFiles {
 public:
  // `issuer` is that of the staff's identity provider, or empty.
  DashboardFiles(const MapTiles& tiles, BytesView issuer);

  static bool has(const std::vector<Bytes>& path);
  // REQUIRES: has(request.path).
  HttpResponse answer(const HttpRequest& request) const;

 private:
  Bytes settings_;  // The elements that tell the page of the tiles and the provider.
  Bytes fields_;    // The security headers.
};

}  // namespace naru::broker
