// broker/session/topics/aws_topics.hpp
//
// The reserved topics of AWS IoT Core, which have a meaning only with `aws_iot true`.
//
//   $aws/things/THING/shadow[/name/NAME]/get, /update, /delete
//   $aws/things/THING/jobs/get, /start-next, /JOB/get, /JOB/update
//   $aws/commands/things/THING/executions/ID/response/json, or with `clients`
//   $aws/rules/RULE/TOPIC
//
// Only the broker publishes on the other topics under $aws. Pure functions. Any thread.
#pragma once

#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

inline bool is_aws_topic(BytesView topic) { return topic.starts_with("$aws/"); }

struct AwsRequest {
  enum class Kind : std::uint8_t {
    shadow_get,
    shadow_update,
    shadow_delete,
    jobs_get,
    jobs_start_next,
    job_get,
    job_update,
    job_unknown,  // It gets the error InvalidTopic.
    command_response,
  };
  Kind kind = Kind::shadow_get;
  BytesView thing;
  BytesView name{};  // Of the shadow, the job or the command. Empty for the classic shadow.
};
// Returns nothing unless the topic is a request to a thing's lane.
std::optional<AwsRequest> parse_aws_request(BytesView topic);

struct BasicIngest {
  BytesView rule;
  BytesView topic;  // The rule's name if nothing follows it.
};
std::optional<BasicIngest> parse_basic_ingest(BytesView topic);

std::optional<BytesView> thing_in_topic(BytesView topic);
// Returns true if the topic or filter under $aws can concern a thing with another name.
bool reaches_other_thing(BytesView filter, BytesView thing);
// Returns $aws/things/THING/shadow, with /name/NAME if the name is not empty.
Bytes shadow_topic(BytesView thing, BytesView name);

// The AWS SDKs append statistics such as "?SDK=Java&Version=1.2" to the user name, also if there is
// none. Returns the name without them.
BytesView strip_sdk_statistics(BytesView user);

}  // namespace naru::broker
