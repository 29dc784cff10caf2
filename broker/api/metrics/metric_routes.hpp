// broker/api/metrics/metric_routes.hpp
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer get_metrics(Call call);
Answer get_history(Call call);

}  // namespace naru::broker
