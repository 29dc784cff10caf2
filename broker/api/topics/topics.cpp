// broker/api/topics/topics.cpp
//
// GET /v1/topics: the active topics with their last messages, as server-sent events.
#include "broker/mqtt/topics.hpp"
#include "broker/api/topics/topic_routes.hpp"
#include "broker/api/topics/topic_watch.hpp"
#include "broker/services/set/service_set.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"

namespace naru::broker {

Answer watch_topics(Call call) {
  Bytes filter = text_parameter(call.request.query, "filter");
  if (filter.empty()) filter = "#";
  // A member of a shared subscription would take messages from the others.
  if (!mqtt::valid_utf8(filter) || !mqtt::valid_filter(filter) || mqtt::is_shared(filter)) {
    co_return refuse(400, "filter must be a topic filter such as vehicles/%23, and not shared");
  }
  if (!wants_events(call.request)) {
    co_return refuse(400, "this route sends events; set the header 'Accept: text/event-stream'");
  }
  if (TopicWatch::open_count() >= TopicWatch::open_max) {
    co_return refuse(503, "16 clients are already watching topics on this node; close one");
  }
  // It has the form of an assigned client id, so it is not listed as a device.
  const Bytes client_id = "naru-" + encode_hex(random_bytes(10));
  const int fd = (*call.services->connect)(client_id, call.request.caller);
  if (fd < 0) co_return refuse(503, "the broker has no free file descriptor; try again");
  const auto watch = std::make_shared<TopicWatch>(fd, client_id, filter, call.request.abandoned);
  const bool is_subscribed = co_await watch->await_subscription();
  if (!is_subscribed) {
    co_return refuse(503, "the broker did not accept the subscription; see naru status");
  }
  HttpResponse response;
  response.type = "text/event-stream";
  response.body = "retry: 1000\n\n";
  response.more = [watch] { return watch->next_event(); };
  co_return response;
}

}  // namespace naru::broker
