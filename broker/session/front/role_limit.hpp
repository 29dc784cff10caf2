// broker/session/front/role_limit.hpp
//
// Keeps a client whose JWT has an API role to what the API permits that role and its devices. The
// ACLs apply as well.
//
// Pure functions. Any thread. Each returns an empty string if the role permits the action, or if
// the client has no such limit, and otherwise the reason.
#pragma once

#include "broker/session/front/connection.hpp"

namespace naru::broker {

// `topic` is a filter if the client subscribes.
Bytes find_role_denial(const Connection& c, Access access, BytesView topic);
// For an id that the client has chosen. Whoever connects with a device's id shows the device as
// online, and gets its session and commands.
Bytes find_role_denial_of_id(const Connection& c, BytesView client_id);

}  // namespace naru::broker
