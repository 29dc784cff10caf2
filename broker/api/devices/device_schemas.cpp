// broker/api/devices/device_schemas.cpp
#include "broker/api/schema/schema_tables.hpp"

// clang-format off
const std::initializer_list<naru::broker::BodySchema> naru::broker::device_schemas{
  {"SignalHistory", "A device's signals", R"(
    signals!{[[any]]} For each signal, pairs of a time of measurement and a value
    warnings:[str] Present if records may have expired or are lost, or some times may be late
    thinned!bool Whether values between the peaks were left out
    truncated!bool Whether a part of the range or some signals were not read)"},
  {"TrackProperties", "The times of a track", R"(
    device!str The device
    times![int] The time of each position
    thinned!bool Whether positions were left out
    truncated!bool Whether a part of the range was not read)"},
  {"Track", "A device's positions, as a GeoJSON Feature with a LineString", R"(
    type!GeoJsonType
    warnings:[str] Present if records may have expired or are lost, or some times may be late
    geometry!Geometry
    properties!TrackProperties)"},
  {"TagsRequest", "A change of tags", R"(
    tags!{str?} Values by key. Null or an empty string removes a tag.)"},
  {"Tags", "A device's tags", R"(
    device!str The device
    tags!{str} Values by key)"},
  {"TagsImported", "The effect of a CSV file of tags", R"(
    devices!int Devices in the file
    changed!int Devices whose tags change
    unknown!int Ids that were no known device
    unknown_ids:[str] The first 100 of them. Absent while a node runs an older release.
    removed:int Tags that an empty cell removes. Absent like unknown_ids.
    removals:[TagRemoval] The first 100 of them
    keys![str] The keys in the file
    dry_run!bool Whether the file was only checked)"},
  {"TagRemoval", "A tag that an empty cell removes", R"(
    device!str The device
    key!str The tag's key)"},
  {"DeviceErased", "An erasure was committed", R"(
    device!str The device
    known!bool Whether the broker knew the device
    from!int? The start of the erased range
    to!int? Its end
    erased!ErasedCounts
    left![ErasureRemainder] What the erasure has left)"},
  {"ErasedCounts", "What this request has erased", R"(
    records!int Stream records. Those that only any_key covers are not all counted.
    retained_messages!int Retained messages
    state_values!int Values of the state and of shadows
    commands!int Commands
    command_results!int Results of commands that stay
    open_alerts!int Open alerts; for a range, those that have lost their values
    open_trips!int Trips in progress that were dropped or have lost their start
    tags!int Tags)"},
  {"ErasureRemainder", "Data that an erasure has left", R"(
    kind!ErasureRemainderKind
    count!int? How many were found; null for a place that an erasure does not search
    names![str] Up to 100 of their topics, streams, paths, ids or keys
    reason!str Why they stay, and how to remove them)"},
  {"TrafficCounts", "What has passed a device's own connections, with TLS and without TCP and IP", R"(
    bytes!int The sum of both directions
    bytes_in!int From the device
    bytes_out!int To the device
    connects!int Accepted connections)"},
  {"DeviceTraffic", "A device's traffic by UTC.", R"(
    today!TrafficCounts
    month!TrafficCounts)"},
  {"Device", "A device and its current or last connection", R"(
    id!str Its client id
    connected!bool Whether it has a connection
    last_seen!int? Its last packet, or its last report through a gateway; up to 10 s behind
    connected_at!int? The start of the connection
    address!str? Its network address
    node!int? The node of the connection
    protocol!Protocol?
    identity!str? Its user name
    gateway:str The client id of the gateway through which it is attached
    disconnect_reason!DisconnectReason?
    queued!int Messages in its queue
    traffic:DeviceTraffic
    position:Position?
    tags:{str} Its tags
    mapped_commands:[str] The command names that its mappings list
    signals:{any} The reported values that the parameter `signals` names)"},
  {"Devices", "A page of devices", R"(
    devices![Device]
    next!str?
    +Gaps)"},
  {"UnknownNames", "The result of checking a condition", R"(
    warnings![str] The fields, tags and excluded values that no device has)"},
  {"PresenceEvent", "The payload in the stream `presence` and under `$events/presence/`", R"(
    device!str The client id
    event!PresenceChange
    at!int The time of the event
    epoch!int Identifies the connection
    address!str? The device's network address
    node!int? The node of the connection
    protocol!Protocol
    identity!str? The user name
    gateway:str The client id of the gateway through which it is attached
    reason:DisconnectReason
    last_seen:int For a disconnect: when the device was last known to be there)"},
  {"Coordinates", "A place in WGS 84", R"(
    lat!num Degrees north
    lon!num Degrees east)"},
  {"Position", "A device's last position", R"(
    +Coordinates
    at!int The time of measurement
    id:str In a list: the device
    connected:bool In a list: whether the device has a connection
    speed:num In a list: the reported speed, in the device's own unit
    heading:num In a list: the reported heading, in degrees clockwise from north)"},
  {"Positions", "A page of positions", R"(
    positions![Position]
    next!str?
    +Gaps)"},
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
};
// clang-format on
