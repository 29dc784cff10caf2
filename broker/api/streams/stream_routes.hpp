// broker/api/streams/stream_routes.hpp
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer put_stream(Call call);
Answer clear_deleted_stream(Call call, HttpResponse deleted);
Answer list_streams(Call call);
Answer list_stream_lanes(Call call);
Answer read_records(Call call);
Answer clear_stream(Call call);
Answer put_consumer(Call call);
Answer forget_consumer(Call call);
Answer list_consumers(Call call);
Json merge_streams(const std::vector<Json>& parts, const Query& query);
Answer list_rules(Call call);
Answer enable_rule(Call call);
Answer disable_rule(Call call);
// Adopts the rule switches that this node has missed. Returns false if it has peers and none
// answered.
awaitable<bool> follow_rules(Control* control);
Answer redrive_letters(Call call);
inline constexpr BytesView redriver = "redrive";  // The consumer that remembers how far it is.
Json merge_rules(const std::vector<Json>& parts, const Query& query);
Answer test_rule(Call call);

}  // namespace naru::broker
