// broker/api/sinks/sink_schemas.cpp
#include "broker/api/schema/schema_tables.hpp"

// clang-format off
const std::initializer_list<naru::broker::BodySchema> naru::broker::sink_schemas{
  {"SinkRequest", "A sink, with the options that getSinkOptions lists", R"(
    kind!SinkKindName
    from!str The stream to deliver
    *:any)"},
  {"SinkDefinition", "A sink that was defined through the API", R"(
    name!str Its name
    version:int With `with_version`: the value for `if_version`
    problem:str Why it does not work on this node
    +SinkRequest
    missing:[int])"},
  {"SinkHost", "A host that defined sinks may connect to", R"(
    host!str The host
    secrets![str] The names of the secrets that may be sent to it
    node_aws!bool Whether the node's AWS credentials may be used)"},
  {"SinkOption", "An option of a sink", R"(
    key!str Its name
    help!str Its meaning
    default!str Its default
    words!str Its possible values, if it has a fixed set
    repeats!bool Whether it can have several values
    secret!bool Whether its value is a secret)"},
  {"SinkKind", "A kind of sink and its options", R"(
    kind!SinkKindName
    options![SinkOption])"},
  {"SinkOptions", "What a sink's definition can use", R"(
    hosts![SinkHost]
    kinds![SinkKind])"},
  {"Sink", "A sink's progress", R"(
    name!str Its name
    kind!SinkKindName
    from!str Its stream
    target!str Where it delivers
    state!SinkState
    since_s!int Seconds in that state
    last_error!str The last error, or empty
    lag!int Pending records
    lag_s!int The age of the oldest pending record
    delivered!int Records delivered
    dead_letters!int Records that the target rejected
    retention_in_s:int While stalled or paused: seconds until retention reaches the oldest record
    lost!int Records that retention deleted first)"},
  {"Source", "A source's progress", R"(
    name!str Its name
    kind!SinkKindName
    from!any Its Kafka topics
    to!str The MQTT topic that it publishes to
    address!str Its Kafka brokers
    state!SourceState
    since_s!int Seconds in that state
    last_error!str The last error, or empty
    lag!int Records that it has not read
    published!int Records published
    dead_letters!int Records that could not be published
    lost_records:int Records that Kafka deleted first)"},
  {"Sinks", "All sinks and sources", R"(
    sinks![Sink]
    sources![Source]
    +Gaps)"},
  {"SinkTest", "The check of a sink's target", R"(
    name!str The sink
    ok!bool Whether the check passed
    detail!str What was found, for people)"},
  {"SinkRewind", "A sink sends records again", R"(
    name!str The sink
    to!int The time of receipt from which it sends
    dry_run!bool Whether the records were only counted
    records!int The number of records
    exact!bool False if the range is so large that `records` is an upper bound
    truncated!bool Whether the stream's limits may have cut the range
    complete!bool Whether every lane is known to have all its records since that time
    oldest_at:int The time of the stream's oldest record)"},
  {"SinkSwitch", "A sink was paused or resumed", R"(
    name!str The sink
    paused!bool Whether it is paused
    missing:[int]
    stored:bool False if the record set was unavailable; repeat the request)"},
};
// clang-format on
