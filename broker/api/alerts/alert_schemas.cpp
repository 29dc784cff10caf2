// broker/api/alerts/alert_schemas.cpp
#include "broker/api/schema/schema_tables.hpp"

// clang-format off
const std::initializer_list<naru::broker::BodySchema> naru::broker::alert_schemas{
  {"AlertRequest", "The options of an alert", R"(
    when:str The condition that raises it
    clear:str The condition that clears it; by default the negation of `when`
    for:any How long `when` must hold, such as `30s`
    silent:any Raise it for a device that has not reported for this long
    signal:str With `silent`: the one field whose reports count
    tags:str The keys of the tags that each event carries, separated by commas
    each_feature:any With in_zone(): `true` raises it anew in each named feature
    match:str The pattern of the devices to which it applies)"},
  {"AlertDefinition", "An alert", R"(
    name!str Its name
    version:int With `with_version`: the value for `if_version`
    +AlertRequest
    source:DefinitionSource
    problem:str Why it does not work on this node
    warnings:[str] What is doubtful about it
    missing:[int])"},
  {"AlertDefinitions", "All alerts", R"(
    alerts![AlertDefinition]
    stream!str The stream of their events)"},
  {"AlertEvent", "The payload in the stream `alerts` and under `$events/alerts/`", R"(
    alert!str The alert's name
    device!str The device
    event!AlertChange
    at!int The time of measurement
    values!Object The values that the alert reads
    zone:str The zone of `feature`
    feature:str The named feature of a zone that the device is in, or has left
    tags:Object The tags that the alert carries, as they were at that time
    late:bool Set if it comes from samples that arrived after newer ones
    repeat:bool Set with `late` if it only states the alert's present state again, after late events
    reason:AlertClearReason)"},
  {"AlertEvents", "A page of a device's alert events", R"(
    events![AlertEvent]
    warnings:[str] What the list may lack
    left_out:LeftOutSamples
    next!str?)"},
  {"OpenAlert", "An alert that is raised and not yet cleared", R"(
    alert!str The alert's name
    device!str The device
    raised_at!int The time of its event
    values!Object The values of that event
    acknowledged_at!int? The time of the first acknowledgement
    acknowledged_by!str? The caller who acknowledged it)"},
  {"OpenAlerts", "A page of open alerts", R"(
    alerts![OpenAlert]
    total:int With `sort=inbox`: the number that match, on all pages
    unacknowledged:int How many of them nobody has acknowledged
    next!str?
    +Gaps)"},
  {"AlertTrialRequest", "An alert and the records to try it on", R"(
    alert!AlertRequest
    stream:str A stream that a rule writes to; by default one whose messages also feed the state
    device:str Only this device
    from:any The earliest time of receipt, in Unix milliseconds or ISO 8601
    to:any The latest time of receipt)"},
  {"AlertTrial", "The events that an alert would have had", R"(
    stream!str The stream that was read
    records!int Records read
    samples!int Samples in those records
    raised!int Events that raise the alert
    cleared!int Events that clear it
    truncated!bool Whether the trial stopped at its limit
    unknown_fields![str] The fields that the alert reads and no sample had
    events![AlertEvent] The earliest 1,000 at most
    +Gaps)"},
  {"TripRequest", "The options of a kind of trip", R"(
    begin!str The condition that begins a trip
    end:str The condition that ends it; by default the negation of `begin`
    for:any How long `end` must hold, such as `5m`
    silent:any End it after this long without reports or without a fix; by default `15m` if a condition reads the speed
    odometer:str The expression for the odometer, in metres
    tags:str The keys of the tags that each trip carries, separated by commas
    speed:str The expression for the top speed; by default `speed`
    match:str The pattern of the devices to which it applies)"},
  {"TripDefinition", "A kind of trip", R"(
    name!str Its name
    version:int With `with_version`: the value for `if_version`
    +TripRequest
    source:DefinitionSource
    problem:str Why it does not work on this node
    warnings:[str] What is doubtful about it
    missing:[int])"},
  {"TripDefinitions", "All kinds of trips", R"(
    trips![TripDefinition]
    stream!str The stream of finished trips)"},
  {"Trip", "A finished trip, and the payload in the stream `trips`", R"(
    trip!str The name of its definition
    device!str The device
    started_at!int When `begin` became true
    ended_at!int When `end` became true, or else its last sample
    counted_from:int The start of the range of time that has its distance: a report from where the device stood
    counted_to:int The end of that range
    start!Coordinates? Where the device stood, or its first fix
    end!Coordinates? Its last fix
    distance_m!num Its length in metres; 0 if `distance_source` is null
    distance_source:DistanceSource?
    top_speed!num? In the unit that the device reports
    tags:Object The tags that it carries, as they were at its start
    undated:bool Set if it may be older than its times, which its gateway could not date
    reason:TripEndReason
    late:bool Set if it comes from samples that arrived after newer ones)"},
  {"Trips", "A page of a device's trips", R"(
    trips![Trip]
    warnings:[str] What the list may lack
    left_out:LeftOutSamples
    reported_until:int? Present if the device has not reported up to `to`: the time of its newest sample
    next!str?)"},
  {"Distance", "How far a device has moved in a range of time", R"(
    device!str The device
    trip!str? The definition that was used; null if none applies to the device
    from!int The start of the range
    to!int The end of the range
    distance_m!int? In metres; null if `distance_source` is null
    distance_min_m:int The true distance is at least this
    distance_max_m:int The true distance is at most this
    distance_source!DistanceSource?
    status!DistanceStatus
    reported_until!int? The time of the newest sample, but at most `to`
    gaps![DataGap] The stretches of the range without data
    drives![Trip] The trips that the definition finds when all samples are in order
    warnings:[str] What is doubtful about the answer)"},
  {"DataGap", "A stretch of time without samples", R"(
    from!int Its start
    to!int Its end)"},
  {"LeftOutSamples", "Late samples, and the ends of dead zones, that have given no trip or event", R"(
    samples:int How many, with repeats; absent if some lie outside the token's range of time
    from!int The earliest of their times
    to!int The latest of their times)"},
  {"OpenTrip", "A trip that is in progress", R"(
    trip!str The name of its definition
    device!str The device
    started_at!int When `begin` became true
    start!Coordinates? Where the device stood, or its first fix
    position!Coordinates? Its last fix so far
    distance_m!num Its length so far, in metres; 0 if `distance_source` is null
    distance_source!DistanceSource?
    top_speed!num? In the unit that the device reports
    undated:bool Set if it may be older than its times, which its gateway could not date
    tags:Object The tags that it carries)"},
  {"OpenTrips", "A page of open trips, by device", R"(
    trips![OpenTrip]
    next!str?
    +Gaps)"},
  {"ZoneRequest", "A zone's area", R"(
    geojson!any A GeoJSON geometry, Feature or FeatureCollection, a GBFS or MDS file, or its text
    margin_m:int? The default margin of in_zone(), from 0 to 10,000)"},
  {"ZoneDefinition", "A zone that was defined through the API", R"(
    name!str Its name
    version:int With `with_version`: the value for `if_version`
    problem:str Why it does not work on this node
    warnings:[str] What is doubtful about it
    +ZoneRequest
    missing:[int])"},
  {"ZoneSummary", "A zone without its area", R"(
    name!str Its name
    problem:str Why it does not work on this node
    warnings:[str] What is doubtful about it
    source!DefinitionSource
    margin_m!int The default margin of in_zone()
    features!int The number of its features
    points!int The number of their points)"},
  {"ZoneDefinitions", "All zones", R"(
    zones![ZoneSummary])"},
  {"Geometry", "A GeoJSON geometry", R"(
    type!GeoJsonType
    coordinates![any] Longitude comes before latitude)"},
  {"ZoneShapeProperties", "The zone of a shape", R"(
    zone!str The zone's name
    name!str? The feature's name
    radius:num For a Point: the circle's radius in metres)"},
  {"ZoneShape", "A GeoJSON Feature of a zone", R"(
    type!GeoJsonType
    geometry!Geometry
    properties!ZoneShapeProperties)"},
  {"ZoneShapes", "A GeoJSON FeatureCollection of zones", R"(
    type!GeoJsonType
    features![ZoneShape]
    truncated!bool Whether the box has more shapes)"},
};
// clang-format on
