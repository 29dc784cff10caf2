// broker/services/tokens/logout_record.hpp
//
// A logout ends a staff login's JWT before it expires. It is a record of the record set, named by a
// digest of the JWT:
//
//   {"expires_at": 1}
//
// No IO. Any thread. A stored format.
#pragma once

#include <optional>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

inline constexpr BytesView logout_kind = "$logout";
inline constexpr std::size_t logouts_max = 50'000;

// Returns the SHA-256 of the JWT's signed part, in hexadecimal. The signature is left out, because
// anyone can turn an ECDSA signature into another valid one.
Bytes logout_name_of(BytesView jwt);
Bytes encode_logout(WallMillis expires_at);
// Returns the JWT's expiry, or nothing if the record is malformed.
std::optional<WallMillis> decode_logout(BytesView record);

}  // namespace naru::broker
