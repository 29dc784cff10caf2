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
// Takes the record of a flapping client's ban. Responds with 409 if the client id has a ban.
Answer store_flapping_ban(Call call);
// Runs on any node. Responds with the number of its connections that a ban would end.
Answer answer_ban_count_call(Control* control, Json call);

}  // namespace naru::broker
