#include "broker/session/front/reply_path.hpp"

#include "broker/session/topics/aws_topics.hpp"
#include "storage/base/features_6.hpp"

namespace naru::broker {

void report_reply_path(FrontContext& context, const Connection& c, hop::ReplyPath::Event event) {
  if (context.settings.leader_supports(c.lane, feature::reply_paths))
    context.to_leader(c.lane).emplace_back(hop::ReplyPath{c.client_id, c.id, event});
}

bool is_answer_to_command(const TopicClass& meaning, BytesView topic) {
  if (meaning.kind != TopicKind::device_request) return meaning.kind == TopicKind::command_reply;
  return topic.starts_with("$aws/commands/") ||
         (is_aws_topic(topic) && topic.contains("/jobs/") && topic.ends_with("/update"));
}

}  // namespace naru::broker
