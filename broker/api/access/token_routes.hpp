// broker/api/access/token_routes.hpp
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer list_tokens(Call call);
Answer create_token(Call call);
Answer revoke_token(Call call);
Answer get_identity(Call call);

}  // namespace naru::broker
