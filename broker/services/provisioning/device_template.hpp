// broker/services/provisioning/device_template.hpp
//
// A DeviceTemplate says how devices are named at provisioning, how long their certificates last and
// what they may do.
//
// No IO. Values. Its JSON is a stored format, of at most 16 KiB.
#pragma once

#include <map>
#include <memory>

#include "broker/auth/acl.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

inline constexpr BytesView template_kind = "$template";
// Long, because most firmware never renews its certificate.
inline constexpr Seconds default_certificate_lifetime = std::chrono::days{3'650};
inline constexpr Seconds certificate_lifetime_max = std::chrono::days{36'500};

using TextValues = std::map<Bytes, Bytes, std::less<>>;

struct DeviceTemplate {
  Bytes device_name = "${name}";  // ${X} stands for the request's parameter X.
  Seconds lifetime = default_certificate_lifetime;
  std::shared_ptr<const Acl> acl;
  TextValues configuration;  // Returned to the device with its certificate.

  Result<Bytes> name_for(const TextValues& parameters) const;
};

Result<DeviceTemplate> parse_template(const Bytes& name, BytesView json);

}  // namespace naru::broker
