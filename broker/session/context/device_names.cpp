// broker/session/context/device_names.cpp
#include "broker/session/context/device_names.hpp"

#include <algorithm>

namespace naru::broker {

BytesView strip_program_suffix(const FleetSettings& fleet, BytesView client_id) {
  std::size_t longest = 0;
  for (const Bytes& suffix : fleet.client_id_suffixes) {
    if (client_id.size() > suffix.size() && client_id.ends_with(suffix)) {
      longest = std::max(longest, suffix.size());
    }
  }
  return client_id.substr(0, client_id.size() - longest);
}

bool is_program_of(const FleetSettings& fleet, BytesView client_id, BytesView device) {
  return client_id != device && strip_program_suffix(fleet, client_id) == device;
}

BytesView certified_owner(const FleetSettings& fleet, BytesView client_id) {
  if (!fleet.credentials) return {};
  if (fleet.credentials->find_device(client_id)) return client_id;
  const BytesView device = strip_program_suffix(fleet, client_id);
  return device != client_id && fleet.credentials->find_device(device) ? device : BytesView{};
}

BytesView device_of_client(const FleetSettings& fleet, BytesView client_id) {
  const BytesView device = strip_program_suffix(fleet, client_id);
  return device == client_id || certified_owner(fleet, client_id) == client_id ? client_id : device;
}

}  // namespace naru::broker
