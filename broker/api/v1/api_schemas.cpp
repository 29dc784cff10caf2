// broker/api/v1/api_schemas.cpp
#include "broker/api/v1/api_schemas.hpp"

#include <algorithm>
#include <array>
#include <sstream>

#include <nlohmann/json.hpp>

namespace naru::broker {
namespace {

// Fields are NAME:TYPE, or NAME!TYPE if they are required. A type is str, int, num, bool, any, the
// name of a schema, or [TYPE] for a list; with '?' at its end it can be null.
struct BodySchema {
  BytesView name, fields;
};

// clang-format off
constexpr auto bodies = std::to_array<BodySchema>({
  {"Object", ""},
  {"Error", "error!str"},
  {"Status", "node!Object health!str problems![str] connections!int sessions!int sessions_connected!int subscriptions!int retained!int queued_messages!int delayed_messages!int spooled_messages!int counters!Object commits!Object streams![Stream] commands!Object listeners![Object] format_version:int cluster:ClusterState bridges:[Object] sinks:[Object]"},
  {"Sample", "at!int connections!int received!int sent!int dropped!int sink_lag!int commit_p99_us!int"},
  {"History", "interval_s!int until!int samples![Sample] missing:[int]"},
  {"Identity", "caller!str role!Role devices!str?"},
  {"Liveness", "live!bool"},
  {"Readiness", "ready!bool reasons![str]"},
  {"Reloaded", "problems![str]"},
  {"Node", "number!int node!str address!str state!str linked!bool lanes!int serving:bool disk_ok:bool feature_level_max:int replicas:int zone:str? witness:bool draining:bool differences:[str] name:str version:str clock_offset_ms:int"},
  {"ClusterState", "state!str replicated!bool notice:str clock_offset_ms:int"},
  {"Nodes", "nodes![Node] feature_level:int format_version:int max_format_version:int format_held_by:[int] settings:Object problems![str] own_problems:[str] cluster:ClusterState replication:Object"},
  {"ForgottenNode", "forgotten!int lanes!int replicas:int forced:bool"},
  {"Lane", "lane!int node!int replicas:[int] in_sync:[int]"},
  {"Lanes", "lanes![Lane]"},
  {"MoveRequest", "lanes![int] to!int"},
  {"MoveStarted", "from![int]"},
  {"Move", "step!str waiting!int failure!str?"},
  {"Drain", "draining!bool step:str waiting:int failure:str? lanes:int connections:int spooled:int safe:bool replicas:int retired:bool"},
  {"LostLanes", "empty![int] outdated![int] includes_record_set!bool"},
  {"Route", "filter!str node!int by_clients!bool lanes![int]"},
  {"Routes", "nodes![Object] routes![Route] next:str?"},
  {"HeldCommand", "device!str id!str name!str created_at!int expires_at!int reason!str"},
  {"HeldCommands", "count!int commands:[HeldCommand] missing:[int]"},
  {"Cluster", "cluster!str"},
  {"Upgrade", "feature_level!int"},
  {"Client", "client_id!str connected!bool user:str? lane:int node:int? address:str? protocol:str? keep_alive_s:int? epoch:int? connected_at:int? disconnected_at:int? reason:str? clean_start:bool? session:bool? session_expiry_s:int? subscriptions:any queued:int queued_bytes:int in_flight:int? will:Object? explain:any delivery:Object"},
  {"Clients", "clients![Client] next:str? missing:[int]"},
  {"Disconnected", "client_id!str kicked!bool"},
  {"SessionDeleted", "client_id!str ended!bool queued!int"},
  {"Subscription", "client_id!str connected!bool filter!str group:str? qos!int no_local:bool retain_as_published:bool retain_handling:int subscription_id:int?"},
  {"Subscriptions", "subscriptions![Subscription] next:str? missing:[int]"},
  {"PublishRequest", "topic!str payload:any payload_base64:str qos:int retain:bool expires_s:int content_type:str response_topic:str correlation_data:str utf8:bool user_properties:[Object]"},
  {"Published", "matched!bool"},
  {"Retained", "topic!str payload_bytes!int qos!int client_id!str? received_at!int expires_at!int? payload:str payload_base64:str"},
  {"RetainedPage", "retained![Retained] next:str?"},
  {"Store", "directory!str format!int starts!int families![Object] log_bytes!int buffer_bytes!int free_bytes!int journal!Object"},
  {"BackupRequest", "directory!str"},
  {"Backup", "directory!str taken_at!int files!int bytes!int"},
  {"CommandRequest", "name!str payload:any expires_s:int id:str group:str guard:Guard"},
  {"Guard", "condition!str max_age_s:int wait:bool"},
  {"Device", "id!str connected!bool last_seen!int? connected_at!int? address!str? node!int? protocol!str? identity!str? disconnect_reason!str? queued!int position:Position?"},
  {"Position", "lat!num lon!num at!int id:str connected:bool"},
  {"Positions", "positions![Position] next!str? missing:[int]"},
  {"Devices", "devices![Device] next!str? missing:[int]"},
  {"StateRequest", "reported:Object? desired:Object? version:int"},
  {"ShadowRequest", "state!Object? version:int clientToken:str"},
  {"Shadow", "version!int timestamp!int state:Object? metadata:Object clientToken:str"},
  {"Shadows", "results![str] timestamp!int"},
  {"State", "device!str version!int updated_at!int reported!Object desired!Object delta!Object metadata!Object"},
  {"AbortThreshold", "failed_percent!int min_results:int"},
  {"CampaignRequest", "command!CommandRequest id:str devices:[str] match:str where:str start_at:int rate:int abort:AbortThreshold dry_run:bool"},
  {"Campaign", "id!str state!str command_id!str command!Object match!str? where!str? rate!int? abort!AbortThreshold? created_at!int start_at!int ended_at!int? devices!int totals!Object unknown_devices:[str]?"},
  {"Campaigns", "campaigns![Campaign]"},
  {"CampaignResult", "device!str state!str at!int? result!any"},
  {"CampaignResults", "results![CampaignResult] next!str?"},
  {"UserRequest", "password:str password_hash:str"},
  {"User", "name!str missing:[int]"},
  {"Users", "users![User] next:str"},
  {"AclEntryRequest", "user:str access!str topic!str"},
  {"AclEntry", "name!str user:any access!any topic!any missing:[int]"},
  {"AclEntries", "acl![AclEntry] next:str"},
  {"RuleRequest", "from!any to!str where:str select:any key:str time:str split:str pace:str payload:str each_where:str each_select:any position:str time_zone:str compression:str proto:str proto_descriptor_set:str proto_message:str"},
  {"RuleTestRequest", "rule!RuleRequest topic!str payload:any payload_base64:str payload_hex:str client_id:str"},
  {"RuleVerdict", "rule!str matched!bool filter!str? taken!bool stream!str? key!str? dead_letter!str? reason!str? records![str] skipped!str? lookup_miss!str? odd_field!str? unknown_fields!int state!Object? position!Position?"},
  {"RuleDefinition", "name!str from!any to!any missing:[int]"},
  {"StreamRequest", "retention:str retention_bytes:any keys_max:any"},
  {"StreamDefinition", "name!str missing:[int]"},
  {"Deleted", "name!str deleted!bool missing:[int]"},
  {"CommandStep", "state!str at!int"},
  {"Command", "id!str device!str name!str payload!any group!str? state!str version!int created_at!int expires_at!int states![CommandStep] result!any guard:Guard queued_reason:str"},
  {"Commands", "commands![Command] next:str"},
  {"Rule", "name!str from!any to!str enabled!bool changed_at!int? matched!int taken!int dead_letters!int passed_over!int skipped:int lookup_misses:int odd_fields:int unknown_fields:int"},
  {"Rules", "rules![Rule] missing:[int]"},
  {"RuleSwitch", "name!str enabled!bool changed_at!int? missing:[int]"},
  {"Stream", "name!str records!int bytes!int keys!int retention_s:int retention_bytes:int"},
  {"Streams", "streams![Stream] missing:[int]"},
  {"StreamLane", "lane!int first!int end!int since!int gaps:str"},
  {"StreamLanes", "lanes![StreamLane]"},
  {"Record", "stream!str key!str sequence!int lane!int offset!int received_at!int client_id:str? epoch:int? publish:int? topic:str payload:str payload_base64:str part:int parts:int rule:str note:str note_text:str"},
  {"RecordPage", "records![Record] cursor!str more!bool lost:int missing:[int]"},
  {"StreamCleared", "name!str records!int missing:[int]"},
  {"RedriveRequest", "until:str"},
  {"Redriven", "taken!int dead_letters!int left_out!int until:str more!bool"},
  {"ConsumerRequest", "cursor!str"},
  {"Consumer", "name!str cursor:str lag:int lost:int"},
  {"Consumers", "consumers![Consumer]"},
  {"EntryRequest", "value!any"},
  {"Entry", "name!str version!int value:any"},
  {"Entries", "records![Entry] next:str"},
  {"TokenRequest", "name!str role!Role devices:str expires_s:int aws:bool"},
  {"Token", "name!str role:Role devices:str? created_at:int expires_at:int? aws_access_key_id:str"},
  {"NewToken", "token!str name!str role!Role devices!str? created_at!int expires_at!int? aws_access_key_id:str aws_secret_access_key:str missing:[int]"},
  {"Tokens", "tokens![Token] next:str"},
  {"TokenRevoked", "name!str revoked!bool missing:[int]"},
  {"CertificateRequest", "csr:str certificate:str template:str claim:bool expires_s:int"},
  {"Certificate", "id!str name!str claim!bool template!str? state!str imported!bool created_at!int expires_at!int revoked_at!int? certificate:str private_key:str missing:[int]"},
  {"Certificates", "ca!str? certificates![Certificate] next!str?"},
  {"CertificatesRevoked", "name!str revoked![str] missing:[int]"},
  {"EnrollmentTokenRequest", "template:str expires_s:int"},
  {"EnrollmentToken", "name!str token!str expires_at!int missing:[int]"},
  {"Template", "name:str acl![str] device_name:str? lifetime_s:int? configuration:Object? missing:[int]"},
  {"Templates", "templates![Template] next:str"},
  {"SinkRequest", "kind!str from!str"},
  {"SinkDefinition", "name!str kind!any from!any missing:[int]"},
  {"SinkHost", "host!str secrets![str] node_aws!bool"},
  {"SinkOption", "key!str help!str default!str words!str repeats!bool secret!bool"},
  {"SinkKind", "kind!str options![SinkOption]"},
  {"SinkOptions", "hosts![SinkHost] kinds![SinkKind]"},
  {"Sinks", "sinks![Object] sources![Object] missing:[int]"},
  {"SinkTest", "name!str ok!bool detail!str"},
  {"SinkRewind", "name!str to!int dry_run!bool records!int truncated!bool oldest_at:int"},
  {"SinkSwitch", "name!str paused!bool missing:[int] stored:bool"},
});

struct ParameterSchema {
  BytesView name, type, description;
};

constexpr auto parameters = std::to_array<ParameterSchema>({
  {"after", "str", "The `next` of the previous page"},
  {"client", "str", "Only this client"},
  {"connected", "bool", "Only those that are connected, or only those that are offline"},
  {"consumer", "str", "Without `from`, start at this consumer's position"},
  {"dry_run", "bool", "Change nothing"},
  {"expires_within_s", "int", "Only each name's last certificate, if it expires within so many seconds"},
  {"filter", "str", "A topic filter"},
  {"force", "bool", "Proceed without a majority"},
  {"from", "str", "`earliest`, `latest`, a cursor, or a time in Unix milliseconds"},
  {"group", "str", "Only commands of this group"},
  {"if_version", "int", "Change the record only if it has this version; 0 if it must not exist"},
  {"key", "str", "Only records with this key"},
  {"limit", "int", "The size of a page"},
  {"local", "bool", "Only this node's part"},
  {"name", "str", "Only commands with this name, or the certificates of this device or claim"},
  {"node", "int", "A node's number"},
  {"of", "str", "Only the lane of this client id or stream key"},
  {"payloads", "bool", "Include the payloads"},
  {"prefix", "str", "Only ids that begin with this"},
  {"reason", "str", "A text for an MQTT 5 client"},
  {"search", "str", "Only ids that contain this, in any letter case"},
  {"shadow", "str", "The name of a shadow; without it, the classic shadow"},
  {"since", "int", "A time in Unix milliseconds"},
  {"sort", "str", "`id`, or `last_seen` or `queued` with the highest first"},
  {"state", "str", "Only commands in this state"},
  {"to", "int", "Required. A time of receipt in Unix milliseconds"},
  {"topic", "str", "A topic: list only the filters that match it, or explain its delivery"},
  {"version", "int", "Wait until the command's version exceeds this"},
  {"wait", "int", "Seconds to wait, at most 60"},
});
// clang-format on

Json schema_of_type(BytesView type) {
  if (type.ends_with('?')) {
    type.remove_suffix(1);
    return {{"anyOf", Json::array({schema_of_type(type), Json{{"type", "null"}}})}};
  }
  if (type.starts_with('[')) {
    return {{"type", "array"}, {"items", schema_of_type(type.substr(1, type.size() - 2))}};
  }
  if (type == "str") return {{"type", "string"}};
  if (type == "int") return {{"type", "integer"}, {"format", "int64"}, {"minimum", 0}};
  if (type == "num") return {{"type", "number"}};
  if (type == "bool") return {{"type", "boolean"}};
  if (type == "any") return Json::object();
  return {{"$ref", "#/components/schemas/" + Bytes{type}}};
}

}  // namespace

Json body_schemas() {
  Json schemas;
  schemas["Role"] = {{"type", "string"},
                     {"enum", Json::array({"viewer", "commander", "operator", "admin"})}};
  for (const BodySchema& body : bodies) {
    Json schema{{"type", "object"}};
    std::istringstream fields{Bytes{body.fields}};
    for (Bytes field; fields >> field;) {
      const std::size_t mark = field.find_first_of(":!");
      const Bytes name = field.substr(0, mark);
      schema["properties"][name] = schema_of_type(BytesView{field}.substr(mark + 1));
      if (field[mark] == '!') schema["required"].push_back(name);
    }
    schemas[Bytes{body.name}] = std::move(schema);
  }
  return schemas;
}

Bytes body_field_names(BytesView schema) {
  const auto* const found = std::ranges::find(bodies, schema, &BodySchema::name);
  if (found == bodies.end()) return {};
  Bytes names;
  std::istringstream fields{Bytes{found->fields}};
  for (Bytes field; fields >> field;) {
    names.append(names.empty() ? "" : " ").append(field, 0, field.find_first_of(":!"));
  }
  return names;
}

Json query_parameter(BytesView name) {
  const auto* const found = std::ranges::find(parameters, name, &ParameterSchema::name);
  if (found == parameters.end()) return {};
  return {{"name", name},
          {"in", "query"},
          {"description", found->description},
          {"schema", schema_of_type(found->type)}};
}

}  // namespace naru::broker
