// cluster/wire/node_id.cpp
#include "cluster/wire/node_id.hpp"

#include <algorithm>

#include <boost/uuid/uuid.hpp>
#include <boost/uuid/uuid_io.hpp>

namespace naru::cluster {

std::string uuid_text(const std::array<std::uint8_t, 16>& bytes) {
  boost::uuids::uuid uuid{};
  std::ranges::copy(bytes, uuid.begin());
  return boost::uuids::to_string(uuid);
}

}  // namespace naru::cluster
