// broker/api/access/access_schemas.cpp
#include "broker/api/schema/schema_tables.hpp"

// clang-format off
const std::initializer_list<naru::broker::BodySchema> naru::broker::access_schemas{
  {"Identity", "The caller of this request", R"(
    caller!str Its name in the audit stream
    role!Role
    devices!str? The pattern of the devices that it is limited to
    commands:[str] The only command names that it may send
    groups:[str] The command groups that it may then use
    from:int The start of the range of time that it is limited to
    to:int The end of that range)"},
  {"AuditEvent", "The payload in the stream `audit`", R"(
    at!int The time of the request
    caller!str The caller, or `anonymous` for a call without a valid credential
    address!str The caller's network address
    operation!str The operationId
    method!str The HTTP method
    target!str The path and query
    body:any The request's body, without passwords and large values. A refused call has none
    status!int The HTTP status
    id:str The id of what was created
    suppressed:int The caller's earlier refused calls that have no record)"},
  {"UserRequest", "An MQTT user's credential", R"(
    password:str The password
    password_hash:str In its place, a hash as in a password file)"},
  {"User", "An MQTT user", R"(
    name!str The user name
    scram:bool True if it can also log in with SCRAM-SHA-256
    password_hash:str With `with_hash`: the hash as in a password file
    version:int With `with_version`: the value for `if_version`
    problem:str Why it does not work on this node
    missing:[int])"},
  {"Users", "A page of users", R"(
    users![User]
    next:str)"},
  {"AclEntryRequest", "A permission", R"(
    user:str Only for this user
    access!AclAccess
    topic!str A topic filter)"},
  {"AclEntry", "An ACL entry", R"(
    name!str Its name
    version:int With `with_version`: the value for `if_version`
    problem:str Why it does not work on this node
    warnings:[str] What is doubtful about it
    user:any Its user
    access!AclAccess
    topic!any Its topic filter
    missing:[int])"},
  {"AclEntries", "A page of ACL entries", R"(
    acl![AclEntry]
    next:str)"},
  {"TokenRequest", "A new API token", R"(
    name!str Its name
    role!Role
    devices:str Limit it to the devices that match this pattern
    commands:[str] The only command names that it may send
    groups:[str] The command groups that it may then use
    from:any Limit it to data from this time on, in Unix milliseconds or ISO 8601
    to:any Limit it to data up to this time
    expires_s:int Seconds until it expires
    aws:bool Also create an AWS access key)"},
  {"Token", "An API token, without its secret", R"(
    name!str Its name
    problem:str Why it does not work on this node
    role:Role
    devices:str? The pattern of the devices that it is limited to
    commands:[str] The only command names that it may send
    groups:[str] The command groups that it may then use
    from:int The start of the range of time that it is limited to
    to:int The end of that range
    id:str Distinguishes it from other tokens that have had its name
    created_at:int The time of its creation
    expires_at:int? The time at which it expires
    aws_access_key_id:str The id of its AWS access key)"},
  {"NewToken", "An API token with its secrets, which are shown only once", R"(
    token!str The bearer token
    name!str Its name
    role!Role
    devices!str? The pattern of the devices that it is limited to
    commands:[str] The only command names that it may send
    groups:[str] The command groups that it may then use
    from:int The start of the range of time that it is limited to
    to:int The end of that range
    id!str Distinguishes it from other tokens that have had its name
    created_at!int The time of its creation
    expires_at!int? The time at which it expires
    aws_access_key_id:str The id of its AWS access key
    aws_secret_access_key:str The secret of that key
    missing:[int])"},
  {"Tokens", "A page of tokens", R"(
    tokens![Token]
    next:str)"},
  {"TokenCancelled", "What the revocation of a token has stopped", R"(
    commands!int The number of cancelled commands
    campaigns!int The number of cancelled campaigns
    paused_rollouts!int The number of its campaigns with stages, which are paused instead
    left!int The number of commands that have left the broker, and cannot be cancelled)"},
  {"TokenRevoked", "A token was revoked", R"(
    name!str Its name
    revoked!bool Always true
    cancelled:TokenCancelled Absent with `keep_commands`, for a viewer, and for a token with command names
    id:str The token's id, if it may have left commands or campaigns open
    open_commands:int? Their number, or null if a node could not be asked
    open_campaigns:int? The number of its campaigns that are still running or held
    missing:[int])"},
};
// clang-format on
