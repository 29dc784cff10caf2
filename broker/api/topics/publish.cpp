// broker/api/topics/publish.cpp
#include <nlohmann/json.hpp>

#include "broker/api/topics/publish_request.hpp"
#include "broker/api/topics/topic_routes.hpp"

namespace naru::broker {

// POST /v1/publish
Answer post_publish(Call call) {
  auto message = parse_publish(call.request.body);
  if (!message) co_return refuse(message.error());
  Served<PublishResult> published = co_await publish_message(std::move(call), std::move(*message));
  if (!published) co_return std::move(published.error());
  co_return reply(Json{{"matched", published->is_matched}});
}

}  // namespace naru::broker
