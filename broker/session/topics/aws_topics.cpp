// broker/session/topics/aws_topics.cpp
#include "broker/session/topics/aws_topics.hpp"

#include "broker/text/take_prefix.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

using RequestKind = AwsRequest::Kind;

bool take_command_prefix(BytesView& topic) {
  return take_prefix(topic, "$aws/commands/things/") ||
         take_prefix(topic, "$aws/commands/clients/");
}

std::optional<AwsRequest> parse_shadow_request(BytesView thing, BytesView rest) {
  BytesView name;
  if (take_prefix(rest, "name/")) {
    name = take_until(rest, '/');
    if (name.empty()) return std::nullopt;
  }
  if (rest == "get") return AwsRequest{RequestKind::shadow_get, thing, name};
  if (rest == "update") return AwsRequest{RequestKind::shadow_update, thing, name};
  if (rest == "delete") return AwsRequest{RequestKind::shadow_delete, thing, name};
  return std::nullopt;
}

std::optional<AwsRequest> parse_jobs_request(BytesView thing, BytesView rest) {
  if (rest == "get") return AwsRequest{RequestKind::jobs_get, thing};
  if (rest == "start-next") return AwsRequest{RequestKind::jobs_start_next, thing};
  const BytesView last = rest.substr(rest.rfind('/') + 1);
  if (last == "accepted" || last == "rejected" || rest == "notify" || rest == "notify-next") {
    return std::nullopt;
  }
  const BytesView job = take_until(rest, '/');
  if (rest == "get") return AwsRequest{RequestKind::job_get, thing, job};
  if (rest == "update") return AwsRequest{RequestKind::job_update, thing, job};
  return AwsRequest{RequestKind::job_unknown, thing};
}

}  // namespace

std::optional<AwsRequest> parse_aws_request(BytesView topic) {
  constexpr std::size_t topic_bytes_max = 1'024;  // Leaves room for the suffix of a response.
  const std::optional<BytesView> thing = thing_in_topic(topic);
  if (!thing || thing->empty() || topic.size() > topic_bytes_max) return std::nullopt;
  const bool is_command = take_command_prefix(topic);
  if (!is_command) take_prefix(topic, "$aws/things/");
  take_until(topic, '/');
  if (!is_command && take_prefix(topic, "shadow/")) return parse_shadow_request(*thing, topic);
  if (!is_command && take_prefix(topic, "jobs/")) return parse_jobs_request(*thing, topic);
  if (!is_command || !take_prefix(topic, "executions/")) return std::nullopt;
  const BytesView id = take_until(topic, '/');
  if (topic != "response/json") return std::nullopt;
  return AwsRequest{RequestKind::command_response, *thing, id};
}

std::optional<BasicIngest> parse_basic_ingest(BytesView topic) {
  if (!take_prefix(topic, "$aws/rules/")) return std::nullopt;
  const BytesView rule = take_until(topic, '/');
  // A dead letter's note separates the rule's name with a colon, and marks a sink with a space.
  if (rule.empty() || rule.find_first_of(": ") != BytesView::npos) return std::nullopt;
  return BasicIngest{rule, topic.empty() ? rule : topic};
}

std::optional<BytesView> thing_in_topic(BytesView topic) {
  if (!take_prefix(topic, "$aws/things/") && !take_command_prefix(topic)) return std::nullopt;
  return take_until(topic, '/');
}

bool reaches_other_thing(BytesView filter, BytesView thing) {
  const auto is_wildcard = [](BytesView level) { return level == "+" || level == "#"; };
  take_until(filter, '/');
  const BytesView service = take_until(filter, '/');
  if (service != "things" && service != "commands") return is_wildcard(service);
  if (service == "commands" && take_until(filter, '/') == "#") return true;
  const BytesView named = take_until(filter, '/');
  return named != thing || is_wildcard(named);
}

Bytes shadow_topic(BytesView thing, BytesView name) {
  Bytes topic = Bytes{"$aws/things/"}.append(thing).append("/shadow");
  return name.empty() ? topic : topic.append("/name/").append(name);
}

BytesView strip_sdk_statistics(BytesView user) {
  const std::size_t query = user.find('?');
  if (query == BytesView::npos) return user;
  const bool has_statistics =
      user.substr(query).starts_with("?SDK=") || user.find("&SDK=", query) != BytesView::npos;
  return has_statistics ? user.substr(0, query) : user;
}

}  // namespace naru::broker
