// broker/api/schema/device_schemas.cpp
//
// The bodies and events about clients, devices, commands and campaigns.
#include <array>

#include "broker/api/schema/schema_tables.hpp"

namespace naru::broker {
namespace {

// clang-format off
constexpr auto device_bodies = std::to_array<BodySchema>({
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
    missing:[int])"},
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
    missing:[int])"},
  {"Device", "A device and its current or last connection", R"(
    id!str Its client id
    connected!bool Whether it has a connection
    last_seen!int? Now, the end of its last connection, or its last report through a gateway
    connected_at!int? The start of the connection
    address!str? Its network address
    node!int? The node of the connection
    protocol!Protocol?
    identity!str? Its user name
    disconnect_reason!DisconnectReason?
    queued!int Messages in its queue
    position:Position?
    tags:{str} Its tags
    signals:{any} The reported values that the parameter `signals` names)"},
  {"Devices", "A page of devices", R"(
    devices![Device]
    next!str?
    warnings:[str] With `check_names`: the fields and tags in `where` that no device has
    missing:[int])"},
  {"PresenceEvent", "The payload in the stream `presence` and under `$events/presence/`", R"(
    device!str The client id
    event!PresenceChange
    at!int The time of the event
    epoch!int Identifies the connection
    address!str? The device's network address
    node!int? The node of the connection
    protocol!Protocol
    identity!str? The user name
    reason:DisconnectReason
    last_seen:int For a disconnect: when the device was last known to be there)"},
  {"Coordinates", "A place in WGS 84", R"(
    lat!num Degrees north
    lon!num Degrees east)"},
  {"Position", "A device's last position", R"(
    +Coordinates
    at!int The time of measurement
    id:str In a list: the device
    connected:bool In a list: whether the device has a connection)"},
  {"Positions", "A page of positions", R"(
    positions![Position]
    next!str?
    missing:[int])"},
  {"StateRequest", "Values to merge into a state. Null deletes a value.", R"(
    reported:Object? Reported values
    desired:Object? Desired values
    version:int Merge only if the state has this version)"},
  {"State", "A device's state document", R"(
    device!str The device
    version!int Grows with each change; 0 without a document
    updated_at!int The time of the last change
    reported!Object The values that the device has reported
    desired!Object The values that a backend wants
    delta!Object The desired values that differ from the reported ones
    metadata!Object The time of each value)"},
  {"ShadowRequest", "An update of an AWS IoT shadow", R"(
    state!Object? `reported` and `desired` values
    version:int Update only if the shadow has this version
    clientToken:str Is repeated in the response)"},
  {"Shadow", "An AWS IoT shadow", R"(
    version!int Grows with each change
    timestamp!int The time of the response, in Unix seconds
    state:Object? `reported`, `desired` and `delta`
    metadata:Object The time of each value
    clientToken:str That of the request)"},
  {"Shadows", "A device's named shadows", R"(
    results![str] Their names
    timestamp!int The time of the response, in Unix seconds)"},
  {"Guard", "A condition that must hold when a command is delivered", R"(
    condition!str An expression over the device's reported state
    max_age_s:int The greatest age of each value that the condition reads
    wait:bool Keep the command queued until the condition holds. Needs `max_age_s`.
    for_s:int For how long the device's reports must show that the condition has held. Needs `wait`.)"},
  {"CommandRequest", "A new command", R"(
    name!str The action, such as `unlock`
    payload:any Its arguments
    expires_s:int Seconds until it expires; 60 by default
    id:str An idempotency key
    group:str It supersedes the device's pending commands of this group
    guard:Guard)"},
  {"CommandStep", "A state that a command has had", R"(
    state!CommandState
    at!int The time of the change)"},
  {"Command", "A command to a device", R"(
    id!str Unique for the device
    device!str The device
    name!str The action
    payload!any Its arguments
    group!str? Its group
    state!CommandState
    version!int Counts its states and progress reports
    created_at!int The time of its creation
    expires_at!int The time at which it expires
    states![CommandStep]
    result!any The device's result, or the broker's reason for a rejection
    sender:str The caller that sent it, as in the audit stream, or source:NAME
    token_id:str The id of the sender's token
    guard:Guard
    queued_reason:str What delays it, for people)"},
  {"Commands", "A device's commands, oldest first", R"(
    commands![Command]
    next:str)"},
  {"SenderCommands", "A page of one sender's commands", R"(
    commands![Command]
    next:str)"},
  {"SenderCancelled", "What was cancelled of one sender", R"(
    commands!int The number of cancelled commands
    campaigns!int The number of cancelled campaigns
    left!int The number of commands in ChirpStack's queue, which cannot be cancelled)"},
  {"CommandEvent", "The payload in the stream `commands`", R"(
    device!str The device
    id!str The command's id
    name!str The action
    group!str? The command's group
    state!CommandState
    at!int The time of the change
    version!int The command's version
    result!any The result so far
    sender:str In the first event: the caller that sent it
    payload:any In the first event: the arguments
    expires_at:int In the first event: the time of expiry)"},
  {"HeldCommand", "A command or campaign that waits for an operator", R"(
    device!str The device; empty for a campaign
    id!str Its id
    name!str The action
    created_at!int The time of its creation
    expires_at:int? The time at which a command expires
    reason!HoldReason)"},
  {"HeldCommands", "Held commands", R"(
    count!int Their number
    commands:[HeldCommand] Up to 1,000 of them
    missing:[int])"},
  {"AbortThreshold", "When a campaign aborts", R"(
    failed_percent!int The share of failures among the results
    min_results:int The number of results to wait for)"},
  {"CampaignRequest", "A new campaign", R"(
    command!CommandRequest
    id:str Its name, and an idempotency key
    devices:[str] Select these devices
    match:str Select the known devices that match this pattern
    where:str Select the known devices that satisfy this condition
    tags:{str} Select the devices that have all these tags
    selection:str Reach exactly the devices of the dry run that returned this value
    start_at:int The time at which it starts
    rate:int The most devices a second
    abort:AbortThreshold
    dry_run:bool Only count the devices)"},
  {"Campaign", "One command for many devices", R"(
    id!str Its name
    state!CampaignState
    command_id!str The id of each device's command
    command!Object The command of the request
    match!str? The pattern that selected the devices
    where!str? The condition that selected the devices
    rate!int? The most devices a second
    abort!AbortThreshold?
    created_at!int The time of its creation
    start_at!int The time of its start
    ended_at!int? The time of its end
    devices!int The number of its devices
    sender:str The caller that created it, as in the audit stream
    token_id:str The id of the sender's token
    totals!{int} The number of devices in each CampaignResultState
    unknown_devices:[str]? Listed ids that match no known device
    warnings:[str] The fields and tags in `where` or in the guard that no device has
    preview:[str] In a dry run: up to 10 of the devices
    selection:str In a dry run: identifies the selected devices)"},
  {"Campaigns", "Campaigns, newest first", R"(
    campaigns![Campaign])"},
  {"CampaignResult", "The outcome of a campaign for one device", R"(
    device!str The device
    state!CampaignResultState
    at!int? The time of that state
    result!any The command's result)"},
  {"CampaignResults", "A page of a campaign's results", R"(
    results![CampaignResult]
    next!str?)"},
});
// clang-format on

}  // namespace

std::span<const BodySchema> device_schemas() { return device_bodies; }

}  // namespace naru::broker
