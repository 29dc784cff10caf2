// broker/api/streams/stream_schemas.cpp
#include "broker/api/schema/schema_tables.hpp"

// clang-format off
const std::initializer_list<naru::broker::BodySchema> naru::broker::stream_schemas{
  {"RuleRequest", "The options of a rule", R"(
    from!any A topic filter, or a list of them
    to!str A stream, or `$state`
    where:str The condition that a message must satisfy
    select:any The record's fields, as a string or a list
    key:str The template of the record's key
    time:str The expression for the time of measurement
    split:str The array whose elements become records
    pace:str The interval between split records
    payload:str `json`, `cbor`, `msgpack`, `raw` or `protobuf`
    each_key:str The key of each element, for a message that holds many devices
    transient:str With `$state`: the fields that are true of one message only
    each_where:str The condition that an element must satisfy
    each_select:any The fields of an element's record
    position:str The expressions for latitude and longitude
    time_zone:str The zone of times that state none
    compression:str `none`, `auto`, `gzip`, `zstd`, `lz4` or `snappy`
    proto:str The text of a .proto file
    proto_descriptor_set:str A Protobuf descriptor set, in base64
    proto_message:str The Protobuf message type)"},
  {"RuleTestRequest", "A rule and a message to try it on", R"(
    rule!RuleRequest
    topic!str The message's topic
    payload:any The payload, as a string or as JSON
    payload_base64:str The payload in base64
    payload_hex:str The payload in hexadecimal
    client_id:str The publisher)"},
  {"RuleVerdict", "What a rule makes of a message", R"(
    other_keys:[str] With `each_key`: the further keys. The other fields describe the first.
    rule!str The rule's name
    matched!bool Whether a filter matches the topic
    filter!str? That filter
    taken!bool Whether the rule accepts the message
    stream!str? The target stream
    key!str? The record's key
    dead_letter!DeadLetterReason?
    reason!str? The details of a dead letter, for people
    records![str] The resulting records
    skipped!str? Why the message has no effect
    lookup_miss!str? A lookup that found nothing
    odd_field!str? The first fault that cost a field or a sample
    unknown_fields!int Protobuf fields that the schema lacks
    state!Object? The reported state of a new device after this message
    position!Position?)"},
  {"RuleDefinition", "A rule, with the options of its RuleRequest", R"(
    name!str Its name
    version:int With `with_version`: the value for `if_version`
    problem:str Why it does not work on this node
    from!any Its topic filters
    to!any Its stream
    warnings:[str] What is doubtful about it
    missing:[int]
    *:any)"},
  {"Rule", "An active rule, and its counts since startup", R"(
    name!str Its name
    problem:str Why it does not work on this node
    from!any Its topic filters
    to!str Its stream
    enabled!bool Whether it runs
    changed_at!int? When it was last enabled or disabled
    matched!int Messages that matched a filter
    taken!int Messages that it accepted
    dead_letters!int Messages that became dead letters
    passed_over!int Messages that matched while it was disabled
    skipped:int Messages that had no effect
    lookup_misses:int Lookups that found nothing
    odd_fields:int Faults that cost a field or a sample
    unknown_fields:int Protobuf fields that the schema lacks)"},
  {"Rules", "All rules", R"(
    rules![Rule]
    +Gaps)"},
  {"RuleSwitch", "A rule was enabled or disabled", R"(
    name!str Its name
    enabled!bool Whether it runs
    changed_at!int? The time of the change
    missing:[int])"},
  {"StreamRequest", "The options of a stream", R"(
    retention:str The age at which records are deleted, such as `7d`
    retention_bytes:any The size at which the oldest records are deleted
    wait_for_sinks:any Whether a record outlasts its retention until every sink has sent it
    follow_disk:any Whether the oldest records that every sink has sent give way on a short disk
    keys_max:any The most keys)"},
  {"StreamDefinition", "A stream, with the options of its StreamRequest", R"(
    name!str Its name
    version:int With `with_version`: the value for `if_version`
    problem:str Why it does not work on this node
    missing:[int]
    *:any)"},
  {"Stream", "A stream's totals", R"(
    name!str Its name
    problem:str Why it does not work on this node
    records!int The number of its records
    bytes!int Their size
    keys!int The number of its keys
    retention_s:int The age at which records are deleted
    retention_bytes:int Its size limit; 0 for none
    wait_for_sinks:bool Whether a record outlasts its retention until every sink has sent it
    follow_disk:bool Whether its oldest records give way on a short disk)"},
  {"Streams", "All streams", R"(
    streams![Stream]
    +Gaps)"},
  {"StreamLane", "A stream's offsets in one lane", R"(
    lane!int The lane
    first!int The oldest offset
    end!int One past the newest offset
    since!int The offset for the time in the parameter `since`
    gaps:str Offsets that were skipped after a data loss)"},
  {"StreamLanes", "A stream's offsets in this node's lanes", R"(
    lanes![StreamLane])"},
  {"Record", "A record of a stream", R"(
    stream!str Its stream
    key!str Its key
    sequence!int Its number among the records of its key
    lane!int Its lane
    offset!int Its number in that lane
    received_at!int The time of its receipt
    client_id:str? Its publisher
    epoch:int? Identifies the publisher's connection
    publish:int? Its number in that connection
    topic:str Its topic
    +Payload
    part:int For a split message: this record's number, from 1
    parts:int For a split message: the number of its records
    rule:str For a dead letter: the rule or sink
    note:DeadLetterReason
    note_text:str For a dead letter: the details)"},
  {"RecordPage", "A page of records", R"(
    records![Record]
    cursor!str The `from` of the next page
    more!bool Whether more records are stored
    lost:int Records that were deleted before this reader reached them
    +Gaps)"},
  {"StreamCleared", "A stream's records were deleted", R"(
    name!str The stream
    records!int The number of records
    +Gaps)"},
  {"RedriveRequest", "The next batch of dead letters", R"(
    until:str The `until` of the previous response)"},
  {"Redriven", "A batch of dead letters was reprocessed", R"(
    taken!int Those that were accepted
    dead_letters!int Those that are dead letters again
    left_out!int Those that no rule took
    until:str For the next request
    more!bool Whether to repeat the request
    +Gaps)"},
  {"ConsumerRequest", "A consumer's new position", R"(
    cursor!str The cursor of the last page that it has processed)"},
  {"Consumer", "A reader whose position the broker stores", R"(
    name!str Its name
    cursor:str Its position
    lag:int Records that it has not read
    lost:int Records that were deleted before it read them
    +Gaps)"},
  {"Consumers", "A stream's consumers", R"(
    consumers![Consumer])"},
};
// clang-format on
