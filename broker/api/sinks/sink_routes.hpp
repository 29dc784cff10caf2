// broker/api/sinks/sink_routes.hpp
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer get_sink_options(Call call);
Answer put_sink(Call call);
Answer list_sinks(Call call);
Answer test_sink(Call call);
Answer pause_sink(Call call);
Answer resume_sink(Call call);
Json merge_sinks(const std::vector<Json>& parts, const Query& query);
Answer rewind_sink(Call call);

}  // namespace naru::broker
