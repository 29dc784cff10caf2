// broker/api/topics/topic_schemas.cpp
#include "broker/api/schema/schema_tables.hpp"

// clang-format off
const std::initializer_list<naru::broker::BodySchema> naru::broker::topic_schemas{
  {"PublishRequest", "A message to publish", R"(
    topic!str Its topic
    payload:any A string is published as it is, and any other value as JSON
    payload_base64:str A binary payload
    qos:int 0, 1 (the default) or 2
    retain:bool The retain flag
    expires_s:int The Message Expiry Interval
    content_type:str The Content Type
    response_topic:str The Response Topic
    correlation_data:str The Correlation Data, in base64
    utf8:bool The Payload Format Indicator
    user_properties:[{str}] The User Properties)"},
  {"Published", "A message was published", R"(
    matched!bool Whether a subscription or rule matched)"},
  {"Payload", "A message's payload", R"(
    payload:str The payload as text
    payload_base64:str In place of `payload`, if that is not UTF-8 or is large)"},
  {"Retained", "A retained message", R"(
    topic!str Its topic
    payload_bytes!int The size of its payload
    qos!int Its QoS
    client_id!str? Its publisher
    received_at!int The time of its receipt
    expires_at!int? The time at which it expires
    +Payload)"},
  {"RetainedPage", "A page of retained messages", R"(
    retained![Retained]
    next:str?)"},
  {"TopicActivity", "A topic and its last message", R"(
    topic!str The topic
    count!int Messages since the previous event
    retain!bool The retain flag
    payload_bytes!int The size of the payload
    truncated!bool Whether the payload was cut at 4 KiB
    +Payload)"},
  {"TopicsEvent", "The data of a server-sent event of the topic watch", R"(
    at!int The time of the event
    skipped!int Messages of topics that are not listed
    topics![TopicActivity])"},
};
// clang-format on
