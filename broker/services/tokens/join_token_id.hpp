// broker/services/tokens/join_token_id.hpp
//
// The id of the cluster's join token, which is one record of the record set.
//
// Coroutines on shard 0.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/wire_fields.hpp"

namespace naru::broker {

inline constexpr BytesView join_kind = "$join", join_record = "token";

// Runs on the leader of the record set. Its wire is GET /v1/cluster/join-token.
struct ReadJoinTokenId {
  struct Request {};
  struct Reply {
    Bytes id;
    NARU_WIRE_FIELDS(Reply, id)
  };

  static HttpRequest to_request(Request /*request*/) {
    return make_request("GET", "/v1/cluster/join-token");
  }
  static std::optional<Request> from_request(const HttpRequest& /*request*/) { return Request{}; }
  static awaitable<Served<Reply>> serve(Call call, Request request);
};
using JoinTokenId = Served<ReadJoinTokenId::Reply>;

// Returns the id that is in force, on any node.
awaitable<JoinTokenId> read_join_token_id(Call from);

HttpResponse refuse_without_cluster();

}  // namespace naru::broker
