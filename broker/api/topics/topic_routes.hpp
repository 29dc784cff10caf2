// broker/api/topics/topic_routes.hpp
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer list_retained(Call call);
Answer clear_retained(Call call);
Answer watch_topics(Call call);
Answer post_publish(Call call);

}  // namespace naru::broker
