// broker/api/clients/client_routes.hpp
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer list_routes(Call call);
// In a query between nodes: of a client that is connected there, whoever is home to its lane.
inline constexpr BytesView of_guest = "guest";
Answer list_clients(Call call);
Answer get_client(Call call);
Answer get_refusal(Call call);
Answer get_client_ban(Call call);
Answer get_flapping(Call call);
Answer start_trace(Call call);
Answer read_trace(Call call);
Answer stop_trace(Call call);
Answer kick_client(Call call);
Answer end_session(Call call);
Answer list_subscriptions(Call call);
Json merge_clients(const std::vector<Json>& parts, const Query& query);
Json merge_subscriptions(const std::vector<Json>& parts, const Query& query);

}  // namespace naru::broker
