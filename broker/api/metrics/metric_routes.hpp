// broker/api/metrics/metric_routes.hpp
#pragma once

#include "broker/api/call/call.hpp"

namespace naru::broker {

Answer get_metrics(Call call);
Answer get_history(Call call);

}  // namespace naru::broker
