// /v1/config: the configuration that is in force.

#include <nlohmann/json.hpp>

#include "broker/api/records/record_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/control.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/session/context/default_expiry.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

// POST /v1/config/reload
Answer reload_configuration(Call call) {
  auto reloading = call.control->reload();
  const ReloadOutcome outcome = co_await std::move(reloading);
  Json body;
  body["problems"] = outcome.problems;
  if (outcome.done) co_return reply(body);
  Bytes text = "the configuration was not reloaded:";
  for (const std::string& problem : outcome.problems) text.append("\n").append(problem);
  body["error"] = text;
  co_return reply(body, 422);
}

// GET /v1/config/message-expiry
Answer list_default_expiries(Call call) {
  const bool has_topic = call.request.query.contains("topic");
  const Bytes topic{text_parameter(call.request.query, "topic")};
  if (has_topic && !mqtt::valid_topic(topic))
    co_return refuse(400, "query parameter 'topic' is not valid; give a topic without + or #");
  Question<std::vector<DefaultExpiry>> question = [topic](ShardCore& core) {
    const ShardSettings& settings = core.settings();
    if (topic.empty()) return settings.default_expiries;
    const DefaultExpiry* const line =
        find_default_expiry(settings.default_expiries, settings.command_prefix, topic);
    return line == nullptr ? std::vector<DefaultExpiry>{} : std::vector{*line};
  };
  auto asking = ask<std::vector<DefaultExpiry>>(call.control, 0, std::move(question));
  const std::vector<DefaultExpiry> lines = co_await std::move(asking);
  Json body;
  Json& list = body["defaults"] = Json::array();
  for (const DefaultExpiry& line : lines) {
    Json& item = list.emplace_back();
    item["filter"] = line.filter;
    item["expires_s"] = line.seconds == 0 ? Json{} : Json(line.seconds);
  }
  co_return reply(body);
}

}  // namespace naru::broker
