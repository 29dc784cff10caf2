// broker/api/commands/command_schemas.cpp
#include "broker/api/schema/schema_tables.hpp"

// clang-format off
const std::initializer_list<naru::broker::BodySchema> naru::broker::command_schemas{
  {"Guard", "A condition that must hold when a command is delivered", R"(
    condition!str An expression over the device's reported state
    max_age_s:int The greatest age of each value that the condition reads; 60 by default
    any_age:bool Accept values of any age. Not with `max_age_s`, `wait` or `for_s`.
    wait:bool Keep the command queued until the condition holds
    for_s:int For how long the device's reports must show that the condition has held. Needs `wait`. With `firmware`, 300 by default, and 0 turns it off.)"},
  {"MappingRequest", "How commands reach devices that speak their own topics", R"(
    match!any The pattern of its devices, or a list of patterns
    command:any The command name to which it applies, or a list of names; by default all
    topic!str The template of the topic
    payload:str The template of the payload; by default the command's payload
    result:str The topic filter of the result
    succeeded_when:str The condition on such a message that makes the command `succeeded`
    failed_when:str The condition that makes it `failed`
    via:str The user name and client id of the program that serves the devices
    availability:str The topic filter on which that program reports a device as online or offline)"},
  {"Mapping", "A mapping", R"(
    name!str Its name
    version:int With `with_version`: the value for `if_version`
    +MappingRequest
    problem:str Why it does not work on this node
    missing:[int])"},
  {"Mappings", "A page of mappings", R"(
    mappings![Mapping]
    next:str)"},
  {"CommandRequest", "A new command", R"(
    name!str The action, such as `unlock`
    payload:any Its arguments
    expires_s:int Seconds until it expires; 60 by default
    id:str An idempotency key
    group:str It supersedes the device's pending commands of this group
    guard:Guard
    if_offline:OfflineChoice)"},
  {"CommandStep", "A state that a command has had", R"(
    state!CommandState
    at!int The time of the change)"},
  {"Command", "A command to a device", R"(
    id!str Unique for the device
    chosen_id:str The id that a token with command names chose; `id` also has that token's suffix
    device!str The device
    name!str The action
    payload!any Its arguments
    group!str? Its group
    state!CommandState
    version!int Counts its states, its progress reports and the event `undelivered`
    created_at!int The time of its creation
    expires_at!int The time at which it expires
    states![CommandStep]
    result!any The device's result, or the `reason` for which the broker has ended it
    sender:str The caller that sent it, as in the audit stream, or source:NAME
    token_id:str The id of the sender's token
    guard:Guard
    reason_code:CommandReason
    queued_reason:str What delays it, for people
    warnings:[str] When it is sent: present if the end of the token has shortened `expires_s`)"},
  {"Commands", "A device's commands, oldest first", R"(
    commands![Command]
    next:str)"},
  {"SenderCommands", "A page of one sender's commands", R"(
    commands![Command]
    next:str)"},
  {"SenderCancelled", "What was cancelled of one sender", R"(
    commands!int The number of cancelled commands
    campaigns!int The number of cancelled campaigns
    left!int The number of commands that have left the broker, and cannot be cancelled)"},
  {"CommandEvent", "The payload in the stream `commands`", R"(
    device!str The device
    id!str The command's id
    chosen_id:str The id that a token with command names chose; `id` also has that token's suffix
    name!str The action
    group!str? The command's group
    state!CommandState
    at!int The time of the change
    version!int The command's version
    result!any The result so far
    reason_code:CommandReason
    undelivered:bool Present in the one event which says that the command is not arriving
    queued_reason:str With `undelivered`: what delays it, for people
    sender:str In the first event, and with `undelivered`: the caller that sent it
    payload:any In the first event, and with `undelivered`: the arguments
    expires_at:int In the first event, and with `undelivered`: the time of expiry)"},
  {"HeldCommand", "A command or campaign that waits for an operator", R"(
    device!str The device; empty for a campaign
    id!str Its id
    chosen_id:str The id that a token with command names chose; `id` also has that token's suffix
    name!str The action
    created_at!int The time of its creation
    expires_at:int? The time at which a command expires
    reason!HoldReason)"},
  {"HeldCommands", "Held commands", R"(
    count!int Their number
    commands:[HeldCommand] Up to 1,000 of them
    earliest_time:int By their stored ages, the present is not before this time
    warnings:[str] Present if the broker's clock is not synchronized
    +Gaps)"},
  {"AbortThreshold", "When a campaign aborts", R"(
    failed_percent!int The share of failures among the results
    min_results:int The number of results to wait for)"},
  {"CampaignRequest", "A new campaign", R"(
    command:CommandRequest Required without `firmware`. With it, only `expires_s`, `guard`, `if_offline` and the name `naru-firmware`
    id:str Its name, and an idempotency key
    devices:[str] Select these devices
    match:str Select the known devices that match this pattern
    where:str Select the known devices that satisfy this condition
    tags:{str} Select the devices that have all these tags
    selection:str Reach exactly the devices of the dry run that returned this value
    start_at:int The time at which it starts
    rate:int The most devices a second
    abort:AbortThreshold
    dry_run:bool Only count the devices
    reached_by:str Select the devices on which the campaign with this id has begun to act
    firmware:FirmwareName
    stages:[any] Growing shares or numbers of devices that end with "100%", such as [5, "10%", "100%"]
    soak_s:int For how long a stage waits once it has enough results
    healthy:str A condition on the reports of a device after its command has succeeded. With `firmware`, by default a reported `firmware` must be the new version.
    report_within_s:int The time that a device has for those reports; 3,600 by default
    enough_percent:int The share of a stage's reached devices that must have a result; 80 by default
    pause_percent:int The share of them that pauses the rollout by being bad; 10 by default)"},
  {"RolloutStage", "One stage, with the number of its devices in each RolloutHealth", R"(
    devices!int The number of its devices
    opened_at!int? The time at which it opened
    pending!int They have no command
    offline!int They are offline, and have not begun to act
    in_progress!int The same, but online
    unconfirmed!int They have begun to act, and their reports prove nothing yet
    healthy!int They have succeeded, and satisfy `healthy`
    unhealthy!int They have succeeded, and do not satisfy it
    silent!int They were unconfirmed for more than `report_within_s`
    failed!int They have reported `failed` or `rejected`
    skipped!int They are no evidence: they have not acted, had the version already, or have had a later command)"},
  {"Rollout", "The stages of a campaign", R"(
    stage!int The newest open stage, from 1
    stages![RolloutStage]
    reason!str? Why it waits or is paused
    soak_until!int? The time at which the soak of the open stage ends
    soak_s!int As in the request
    healthy!str? As in the request
    report_within_s!int As in the request
    enough_percent!int As in the request
    pause_percent!int As in the request)"},
  {"Campaign", "One command for many devices", R"(
    id!str Its name
    chosen_id:str The id that a token with command names chose; `id` also has that token's suffix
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
    firmware!FirmwareName?
    rollout!Rollout?
    sender:str The caller that created it, as in the audit stream
    token_id:str The id of the sender's token
    totals!{int} The number of devices in each CampaignResultState
    left_out:int When `where` or `tags` select: the number of devices for which the condition is unknown
    unknown_devices:[str]? Listed ids that match no known device
    warnings:[str] Likely mistakes in the request, such as unknown names, and totals that are not exact
    preview:[str] In a dry run: up to 10 of the devices
    selection:str In a dry run: identifies the selected devices
    +Gaps)"},
  {"Campaigns", "Campaigns, newest first", R"(
    campaigns![Campaign])"},
  {"CampaignResult", "The outcome of a campaign for one device", R"(
    device!str The device
    state!CampaignResultState
    at!int? The time of that state
    result!any The command's result
    health:RolloutHealth
    health_reason:str? Why the device has this health, for people)"},
  {"CampaignResults", "A page of a campaign's results", R"(
    results![CampaignResult]
    next!str?)"},
};
// clang-format on
