// broker/config/zone_catalog.hpp
//
// ZoneCatalog joins the zones that were defined through the API with those of the file, which take
// precedence. A change of one zone does not visit the others.
//
// No IO. A value; a copy takes constant time. check_limits() bounds it.
#pragma once

#include "broker/config/alert_config.hpp"
#include "broker/rules/zone/zone.hpp"

namespace naru::broker {

class ZoneCatalog {
 public:
  // Replaces the zones of the file.
  void use_file(const std::vector<ZoneConfig>& zones);
  // Sets a zone of the API, or deletes it if `json` is empty.
  void define(const Bytes& name, BytesView json);
  // Returns an error if there are too many zones, or they are too large. Only a request is refused
  // for that: a stored zone is always loaded.
  Result<void> check_limits() const;

  bool empty() const { return in_force_.all().empty(); }
  const ZoneSet& in_force() const { return in_force_; }
  const std::vector<ZoneConfig>& of_file() const { return *file_zones_; }
  bool is_in_file(BytesView name) const { return file_set_.all().contains(name); }
  bool is_defined(BytesView name) const { return defined_.contains(name); }
  // Why a zone of the API cannot be loaded, by its name.
  const SnapshotMap<Bytes, Bytes>& faults() const { return faults_; }

 private:
  struct Defined {
    std::optional<Zone> zone;  // Empty if it has a fault.
    std::size_t bytes = 0;
  };

  std::shared_ptr<const std::vector<ZoneConfig>> file_zones_ =
      std::make_shared<std::vector<ZoneConfig>>();
  ZoneSet file_set_, in_force_;
  SnapshotMap<Bytes, Defined> defined_;
  SnapshotMap<Bytes, Bytes> faults_;
  std::size_t defined_bytes_ = 0;
};

}  // namespace naru::broker
