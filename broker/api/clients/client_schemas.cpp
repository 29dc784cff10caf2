// broker/api/clients/client_schemas.cpp
#include "broker/api/schema/schema_tables.hpp"

// clang-format off
const std::initializer_list<naru::broker::BodySchema> naru::broker::client_schemas{
  {"Refusal", "A refused connection. Anybody can claim a client id.", R"(
    at!int Its time
    cause!str Why it was refused
    address!str Its network address
    user!str? Its user name
    count!int Refusals of this id that the nodes remember)"},
  {"LastRefusal", "The last refused connection of a client id within a day", R"(
    refusal!Refusal?
    missing:[int] Nodes that did not answer)"},
  {"Flapping", "The connections of a client id that reconnects all the time", R"(
    connects!int Its accepted connections
    takeovers!int How many of them evicted another connection
    since!int The time at which these counts began
    last_at!int The time of its last connection
    address!str The network address of its last connection
    evicted_address!str? That of the last evicted connection
    explain!str The probable cause, for people)"},
  {"ClientFlapping", "Whether a client id reconnects all the time", R"(
    flapping!Flapping?)"},
  {"BanRequest", "The terms of a ban. They replace those of an earlier ban of the same value.", R"(
    reason_text:str For operators, in at most 200 bytes; the client does not see it
    expires_s:int Its lifetime, at most 10 years; by default unlimited)"},
  {"Ban", "A ban of a client id, a user or a range of addresses", R"(
    kind!BanKind
    value!str The client id, the user name, or the range in its canonical form
    reason_text!str? Why it was made
    created_at!int When it was made
    expires_at!int? When it ends
    only_user:str In a ban for flapping, the authenticated user to which it is limited; empty for clients without one
    connections:int After a PUT, the connections on all nodes that the ban ends, counted just before
    uncounted:[int] Nodes whose connections that count lacks
    dry_run:bool After a PUT, whether it has only counted
    missing:[int] Nodes that have not confirmed the change)"},
  {"ClientBan", "The ban of a client's id, or of the user of its persistent session", R"(
    explain!str? A sentence that names the ban; null if there is none, or the client is connected)"},
  {"Bans", "A page of the bans that are in force", R"(
    bans![Ban] Ordered by kind and value
    next:str)"},
  {"BanDeleted", "A ban that was ended", R"(
    kind!BanKind
    value!str The client id, the user name or the range
    deleted!bool True
    missing:[int] Nodes that have not confirmed the change)"},
  {"TraceLine", "A packet of a traced client, or a decision of the broker about it", R"(
    at!int Its time
    node!int? The node's number; null without a cluster
    node_name!str? The node's name or address
    address!str? The network address of the client's connection
    direction!str `in` from the client, `out` to the client, or `broker` for a decision
    type!str A packet type such as `PUBLISH`, or a decision such as `denied`
    packet_id:int The Packet Identifier
    qos:int The QoS of a PUBLISH
    topic:str The topic
    why:str The cause of a decision, for people
    payload_bytes:int The size of the whole payload
    payload:str The start of the payload, if it is UTF-8
    payload_base64:str The start of any other payload
    *:any Further fields of its type, such as `reason` with a reason code and its name)"},
  {"TracePage", "A trace, and its lines since the last read", R"(
    id!str The id of the trace
    client_id!str The client id
    remaining_ms!int The time until it ends; 0 in its last page
    payload_bytes!int The length to which payloads are cut
    dropped!int The lines that were dropped since the last read, because a buffer was full
    lines![TraceLine]
    missing:[int] Nodes that did not answer
    missing_names:[str] Their names and addresses)"},
  {"Will", "A client's Will Message", R"(
    topic!str Its topic
    qos!int Its QoS
    retain!bool Its retain flag
    payload_bytes!int The size of its payload
    delay_s!int The Will Delay Interval)"},
  {"Delivery", "Whether a client would receive a publish to a topic", R"(
    topic:str The topic
    receives!bool True if it would
    reasons![str] Why, for people)"},
  {"Client", "A connected client or an offline session", R"(
    client_id!str The client id
    connected!bool Whether it has a connection
    user:str? Its user name
    lane:int Its lane
    node:int? The node of its connection
    address:str? Its network address
    protocol:Protocol?
    keep_alive_s:int? Its Keep Alive
    epoch:int? Identifies the connection
    connected_at:int? The time of its last connect
    disconnected_at:int? The time of its last disconnect
    reason:DisconnectReason?
    clean_start:bool? The Clean Start flag
    session:bool? Whether its session is persistent
    session_expiry_s:int? The Session Expiry Interval
    subscriptions:[TopicSubscription]?
    queued:int Messages in its queue
    queued_bytes:int Their size
    in_flight:int? Messages that it has not acknowledged
    window:int? The limit of messages in flight
    throttled:int How often a rate limit has paused it
    is_throttled:bool Whether a rate limit pauses it now
    variables:{str?} The values of its ACL variables
    will:Will?
    explain:any A description in sentences
    delivery:Delivery)"},
  {"Clients", "A page of clients", R"(
    clients![Client]
    next:str?
    +Gaps)"},
  {"Disconnected", "A client was disconnected", R"(
    client_id!str The client id
    kicked!bool Always true)"},
  {"SessionDeleted", "A session was deleted", R"(
    client_id!str The client id
    ended!bool Always true
    queued!int The messages that were deleted with it)"},
  {"TopicSubscription", "A topic filter and its subscription options", R"(
    filter!str The topic filter
    group:str? The name of a shared subscription
    qos!int The maximum QoS
    no_local:bool The No Local option
    retain_as_published:bool The Retain As Published option
    retain_handling:int The Retain Handling option
    subscription_id:int? The Subscription Identifier)"},
  {"Subscription", "A subscription and its client", R"(
    client_id!str The client id
    connected!bool Whether the client has a connection
    +TopicSubscription)"},
  {"Subscriptions", "A page of subscriptions", R"(
    subscriptions![Subscription]
    next:str?
    +Gaps)"},
};
// clang-format on
