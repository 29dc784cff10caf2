// broker/services/tokens/token_changes.hpp
//
// Changes the records of API tokens and logouts. A change waits neither for other changes nor for
// the mirror before its commit, so that nothing delays the replacement of a credential. It ends
// when every reachable node knows it.
//
// Coroutines on shard 0 of the node that leads the record set. log_out() runs on any node.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/wire_fields.hpp"

namespace naru::broker {

struct ApiToken;
struct ChangedRecord;

// Refuses with 409 if the name has a token.
awaitable<Served<ChangedRecord>> store_token(Call call, const ApiToken* token);
// Refuses with 404 if there is no such token, and with 409 if its commands cannot be kept.
awaitable<Served<ChangedRecord>> delete_token(Call call, Bytes name, bool keeps_commands);

// Ends a staff login's JWT on all nodes. Returns the nodes that have not confirmed that.
awaitable<Result<std::vector<std::uint16_t>>> log_out(Call call, Bytes jwt, WallMillis expires_at);

// Needs feature::logouts.
struct StoreLogout {
  static constexpr BytesView op = "logout";
  struct Request {
    Bytes name;
    WallMillis expires_at = 0;
    NARU_WIRE_FIELDS(Request, name, expires_at)
  };
  struct Reply {
    std::vector<std::uint16_t> missing;
    NARU_WIRE_FIELDS(Reply, missing)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

}  // namespace naru::broker
