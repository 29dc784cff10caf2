// broker/api/bans/ban_routes.hpp
//
// The routes of bans. They run on the node that leads the record set, and a change responds when
// every reachable node has applied it.
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer list_bans(Call call);
Answer put_ban(Call call);
Answer delete_ban(Call call);

}  // namespace naru::broker
