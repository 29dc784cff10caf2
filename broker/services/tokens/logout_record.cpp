// broker/services/tokens/logout_record.cpp
#include "broker/services/tokens/logout_record.hpp"

#include <nlohmann/json.hpp>

#include "broker/net/http/json_fields.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"

namespace naru::broker {

Bytes logout_name_of(BytesView jwt) { return encode_hex(sha256(jwt.substr(0, jwt.rfind('.')))); }

Bytes encode_logout(WallMillis expires_at) { return dump(Json{{"expires_at", expires_at}}); }

std::optional<WallMillis> decode_logout(BytesView record) {
  return JsonFields{record, "expires_at", {}}.number("expires_at", 1, ~WallMillis{0});
}

}  // namespace naru::broker
