// broker/api/cluster/join_routes.hpp
//
// The id of the cluster's join token. The API never has the token itself: that needs the cluster
// key, and gives its holder the private keys of the nodes.
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer get_join_token_id(Call call);
Answer replace_join_token_id(Call call);

}  // namespace naru::broker
