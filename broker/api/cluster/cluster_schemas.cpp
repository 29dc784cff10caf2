// broker/api/cluster/cluster_schemas.cpp
#include "broker/api/schema/schema_tables.hpp"

// clang-format off
const std::initializer_list<naru::broker::BodySchema> naru::broker::cluster_schemas{
  {"Object", "Any JSON object", ""},
  {"Error", "The body of a 4xx or 5xx response", R"(
    error!str The fault and its remedy, for people
    *:any)"},
  {"Gaps", "Present only if the answer is incomplete", R"(
    missing:[int]
    missing_lanes:int How many of the 256 lanes it lacks)"},
  {"NodeInfo", "The responding node", R"(
    id!str The node's permanent id
    version!str The release
    uptime_s!int Seconds since startup
    store_time!int Milliseconds of the clock that expiry uses
    shards!int The number of threads that serve clients)"},
  {"Listener", "An open listener", R"(
    address!str The bound address
    port!int The bound port
    protocol:ListenerProtocol)"},
  {"Bridge", "A bridge to another broker", R"(
    name!str The name of its section
    connected!bool Whether the remote broker is connected
    state!str For people: a word such as `connected`, `idle` or `removed`, or the last error
    address!str The remote broker
    client_id!str The id of its local session
    queued!int Messages in that session
    sent!int Messages sent
    received!int Messages received
    dropped!int Messages dropped)"},
  {"Usage", "The load of a node", R"(
    disk_percent!int How full the disk of its data directory is
    memory_bytes!int The memory that it uses
    cpu_percent!int Its CPU time in the last few seconds; 100 is one core
    connections!int Open connections to its MQTT listeners
    sync_us_p99!int The 99th percentile of its commit times in those seconds; 0 without a commit)"},
  {"Status", "A node's health and totals. Stored items are those of the lanes it leads.", R"(
    node!NodeInfo
    health!Health
    problems![str] Why the health is red
    warnings:[str] What an operator has chosen or cannot undo; they leave `health` green
    connections!int Open MQTT connections
    sessions!int Persistent sessions
    sessions_connected!int Persistent sessions with a connection
    subscriptions!int Subscriptions, with the routes of other nodes
    retained!int Retained messages
    queued_messages!int Messages in the queues of sessions
    delayed_messages!int Delayed publishes that are pending
    spooled_messages!int Messages stored for unreachable nodes
    counters!{int} The counters of the metrics, by short name
    commits!{int} `commits`, `units`, `sync_us_p50` and `sync_us_p99` of the store
    usage:Usage
    streams![Stream]
    commands!{int} The numbers of `open` and `ended` commands
    listeners![Listener]
    format_version:int The format version in force
    behaviour:str Always `0.5`
    cluster:ClusterState
    bridges:[Bridge]
    sinks:[Sink])"},
  {"Totals", "The sums of all nodes", R"(
    connections!int Open MQTT connections
    sessions!int Persistent sessions
    sessions_connected!int Persistent sessions with a connection
    queued_messages!int Messages in the queues of sessions
    delayed_messages!int Delayed publishes that are pending
    streams![Stream]
    commands!{int} The numbers of `open` and `ended` commands
    +Gaps)"},
  {"Sample", "The cluster's traffic in one interval", R"(
    at!int The time of the sample
    connections!int Open MQTT connections
    received!int Messages received
    sent!int Messages sent
    dropped!int Messages dropped
    sink_lag!int Records that sinks have not delivered
    commit_p99_us!int The commit latency of the slowest node, rounded up to a power of two)"},
  {"History", "The last hour of the cluster's traffic", R"(
    interval_s!int Seconds between samples
    until!int The time up to which there are samples
    samples![Sample]
    +Gaps)"},
  {"Liveness", "The process responds", R"(
    live!bool Always true)"},
  {"Readiness", "Whether a node can serve clients", R"(
    ready!bool True with status 200
    reasons![str] Why it is not ready)"},
  {"Reloaded", "The configuration was reloaded", R"(
    problems![str] Notices about the files)"},
  {"DefaultExpiries", "The lines of default_message_expiry", R"(
    defaults![DefaultExpiry] In their order; the first that matches a topic decides)"},
  {"DefaultExpiry", "The expiry of queued and retained messages that state none", R"(
    filter!str A topic filter
    expires_s!int? Seconds; null if the messages never expire)"},
  {"Node", "A member of the cluster", R"(
    number!int The number that other routes use for it
    node!str Its permanent id
    address!str Its cluster address
    state!MemberState
    linked!bool Whether the responding node has a link to it
    lanes!int The number of lanes that it leads
    serving:bool Whether it serves clients
    disk_ok:bool Whether it has enough disk space
    feature_level_max:int The highest feature level of its release
    replicas:int The number of replicas that it holds
    zone:str? Its availability zone
    witness:bool Whether it is a witness
    draining:bool Whether it is being drained
    differences:[str] The shared settings in which it differs from the responding node
    name:str Its name
    version:str Its release
    usage:Usage
    clock_offset_ms:signed Positive if its clock is ahead)"},
  {"ClusterState", "The cluster, as the responding node sees it", R"(
    state!ClusterHealth
    replicated!bool Whether lanes have replicas
    drained:[int] The drained members of a replicated cluster
    notice:str The risk of an unreplicated cluster
    clock_offset_ms:signed Positive if this node's clock is ahead)"},
  {"Replication", "The replication of all lanes", R"(
    has_majority!bool Whether this node reaches a majority
    complete!int Lanes with exactly their planned replicas in sync
    degraded!int Other lanes that have a leader
    leaderless!int Lanes without a leader
    settled!bool Whether replication has no problem to report)"},
  {"Nodes", "The members. Empty outside a cluster.", R"(
    nodes![Node]
    feature_level:int 2 or more in a replicated cluster
    format_version:int The format version in force
    max_format_version:int The highest that this node allows
    format_held_by:[int] The members that keep the version from rising
    behaviour:str Always `0.5`
    behaviour_option:str The option `behaviour` of this node, which has no effect
    settings:{str} A digest of each setting that members must share
    packaged_settings:[str] The shared settings that have their packaged value, whatever their digest
    problems![str] The problems of the cluster
    own_warnings:[str] The warnings that only this node can see
    own_problems:[str] The problems of this node
    cluster:ClusterState
    replication:Replication)"},
  {"ForgottenNode", "A node was removed", R"(
    forgotten!int Its number
    lanes!int The number of lanes that restart empty
    replicas:int The number of replicas that it held
    forced:bool Whether a majority was lacking)"},
  {"Lane", "One of the 256 partitions of durable state", R"(
    lane!int Its number
    node!int Its leader; 0 without one, and outside a cluster
    replicas:[int] The nodes with a replica
    in_sync:[int] The nodes whose replica is in sync)"},
  {"Lanes", "Lanes and their leaders", R"(
    lanes![Lane])"},
  {"MoveRequest", "A lane move", R"(
    lanes![int] The lanes to move
    to!int The target node)"},
  {"MoveStarted", "A lane move has started", R"(
    from![int] The nodes that report its progress)"},
  {"Move", "The progress of a lane move", R"(
    step!MoveStep
    waiting!int Lanes that have not moved yet
    failure!str? Why the last lanes did not move
    explain:str? The failure for people, with the names of members)"},
  {"Drain", "The progress of draining or retiring a node", R"(
    draining!bool Whether it is being drained
    step:MoveStep
    waiting:int Lanes that have not moved yet
    failure:str? What keeps it from finishing
    explain:str? The failure for people, with the names of members
    catching_up:bool Whether the failure ends once reachable replicas are in sync
    stop_conflicts:[int] Other drained members that must not be stopped at the same time
    handed_over:bool Whether it has no clients, and no lane that another node could lead
    rate:int? The limit of its disconnects a second
    lanes:int Lanes that it still leads
    connections:int Clients that are still connected
    spooled:int Messages that it stores for unreachable nodes
    safe:bool Whether it can be stopped for good
    replicas:int Replicas that it still holds
    retired:bool Whether it has been removed)"},
  {"BalancedNode", "A node's connections, without this broker's own bridges", R"(
    number!int Its number
    name:str Its name
    address!str Its cluster address
    accepting!bool Whether it accepted clients at the start; the other nodes are left out
    before!int? Connections at the start; null if it was unreachable
    surplus!int Connections above an equal share at the start
    disconnected!int Clients that it has disconnected
    after!int? Connections at the end; null if it was unreachable)"},
  {"Balance", "The result of evening out the connections", R"(
    balanced!bool Whether the nodes that accept clients are even
    failure!str? Why they could not be evened out
    dry_run!bool Whether it has only counted
    rate!int The limit of disconnects a second
    disconnected!int Clients that were disconnected
    not_returned!int The disconnects minus the connections that are newer than the run
    nodes![BalancedNode])"},
  {"LostLanes", "The lanes that have lost their replicas", R"(
    empty![int] Lanes without a copy
    outdated![int] Lanes with only an old copy
    includes_record_set!bool Whether one of them has the tokens and definitions)"},
  {"Route", "A topic filter that another node subscribes to", R"(
    filter!str The topic filter
    node!int The node
    by_clients!bool Whether clean sessions subscribe to it
    lanes![int] The lanes whose persistent sessions or groups subscribe to it)"},
  {"RouteTotals", "The numbers of a node's topic filters", R"(
    node!int The node
    by_clients!int Filters of clean sessions
    by_lanes!int Filters of persistent sessions and groups)"},
  {"Routes", "A page of other nodes' subscriptions", R"(
    nodes![RouteTotals]
    routes![Route]
    next:str?)"},
  {"Cluster", "A cluster was formed", R"(
    cluster!str Its name)"},
  {"Upgrade", "Replication is on, or is being turned on", R"(
    feature_level!int The new feature level)"},
  {"JoinTokenId", "Names the join token that is in force", R"(
    id!str It is not secret, and is not the token)"},
  {"StoreFamily", "A column family of the store", R"(
    name!str Its name
    rows!int An estimate of its rows
    bytes!int Its size)"},
  {"DiskUser", "Data that takes disk space", R"(
    kind!DiskUserKind
    name!str The stream's name or the client id; otherwise empty
    bytes!int Its size before compression)"},
  {"Store", "A node's store", R"(
    directory!str Its path
    format!int Its store format
    starts!int Grows at each start, and jumps ahead at a restore
    has_data:bool Whether it has sessions, messages or records, so that it cannot join a cluster
    families![StoreFamily]
    log_bytes!int The size of the write-ahead log
    buffer_bytes!int The size of the write buffers
    free_bytes!int Free disk space
    full_in_s:int? While the disk fills: the estimated seconds until streams have no space
    largest_users:[DiskUser] The largest ten in the lanes that this node leads
    write_rate_max:int Bytes a second while the store slows writes; otherwise 0
    writes_stopped:bool Whether the store has stopped writes
    journal!{int?} The numbers of the `first` and `last` journal entries)"},
  {"BackupRequest", "Where to write a backup", R"(
    directory!str An absolute path on the server that does not exist, or with `keep` its parent
    keep:int? Names the backup by its time, and deletes all but this many of such backups)"},
  {"Backup", "A backup that is on disk", R"(
    directory!str Its path
    taken_at!int Its time
    deleted:[str] With `keep`, the paths of the backups that were deleted
    warnings:[str] The firmware files that it lacks
    files!int The number of its files
    bytes!int Its size)"},
  {"RestoreAcknowledged", "The status no longer reports the changes that a restore may have undone", R"(
    acknowledged!bool False if there was nothing to acknowledge
    missing:[int])"},
  {"ScheduledBackup", "A complete backup in the destination", R"(
    name!str Its number and time
    taken_at!int When it began
    is_cluster!bool Whether it is of a cluster, or of a single node
    has_site_files!bool Whether it has the configuration and private keys, which needs a key
    is_damaged!bool Whether it is unreadable; only its name is known then
    bytes!int Its size before compression
    sent_bytes!int The part of that size which the destination did not have yet)"},
  {"ScheduledBackups", "The state of the section `backup`", R"(
    destination!str Its directory or bucket
    is_running!bool Whether the broker is taking a backup, or checking whether one is due
    failure:str Why the last attempt has failed
    backups:[ScheduledBackup] The oldest first, as read within the last hour; absent before that)"},
  {"RequestedBackup", "A backup will start", R"(
    requested_at!int The `taken_at` of that backup will not be before this time)"},
  {"EntryRequest", "A change of the record set", R"(
    value!any At most 4,096 bytes of JSON)"},
  {"Entry", "A record of the record set", R"(
    name!str Its name
    version!int The version of its last change
    value:any Its value)"},
  {"Entries", "A page of the record set", R"(
    records![Entry]
    next:str)"},
  {"Deleted", "A definition was deleted", R"(
    name!str Its name
    deleted!bool Always true
    missing:[int])"},
};
// clang-format on
