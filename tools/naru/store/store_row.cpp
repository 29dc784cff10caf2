#include "tools/naru/store/store_row.hpp"

#include "broker/rules/rule.hpp"
#include "broker/session/command/ledger.hpp"
#include "broker/session/leader/spool.hpp"
#include "broker/sink/sink_feed.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/tables/erasure_rows.hpp"
#include "storage/tables/journal.hpp"
#include "storage/tables/meta.hpp"
#include "storage/tables/retained.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/state_changes.hpp"
#include "tools/naru/cli/message_text.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/store/table_rows.hpp"

namespace naru::tools {

using storage::Family;
using storage::SessionNumber;

Json text_or_base64(BytesView bytes) {
  if (broker::is_utf8(bytes)) return bytes;
  return Json{{"base64", encode_base64(bytes)}};
}

Json time_text(WallMillis at) { return at == 0 ? Json{} : Json(format_time(at)); }

namespace {

Json message_json(BytesView encoded, About& about) {
  const auto message = storage::Message::decode(Bytes{encoded});
  if (!message) return nullptr;
  const storage::MessageView& view = message->view();
  about.add(Json(view.sender));
  return {{"sender", view.sender},
          {"topic", view.topic},
          {"qos", view.qos},
          {"retain", view.retain},
          {"epoch", view.stamp.epoch},
          {"publish", view.stamp.publish},
          {"received_at", time_text(view.stamp.received_at)},
          {"expires_at_store", view.expires_at == 0 ? Json{} : Json(view.expires_at)},
          {"origin",
           {{"node", view.origin.node},
            {"incarnation", view.origin.incarnation},
            {"shard", view.origin.shard},
            {"number", view.origin.number}}},
          {"payload", text_or_base64(view.payload)}};
}

// ---- one reader a family
// -------------------------------------------------------------------------

bool read_journal(const RowView& row, Json& out, About& about) {
  storage::JournalEntry entry;
  if (row.key.size() != 8 || !storage::decode_journal_entry(row.value, entry)) return false;
  out["kind"] = "entry";
  out["number"] = storage::journal_number(row.key);
  out["message"] = message_json(entry.message, about);
  if (entry.lender != 0) out["payload_in_entry"] = entry.lender;
  Json parts = Json::array();
  for (const storage::JournalPart& part : entry.parts) {
    constexpr std::array kinds = {"enqueued", "enqueued_once", "outbox"};
    const auto kind = static_cast<std::size_t>(part.kind);
    Json places = Json::array();
    for (const storage::Reference& each : part.references) {
      const Json owner = row.owners.name(part.head.lane, each.session);
      about.add(owner);
      places.push_back({{"client_id", owner},
                        {"session", each.session},
                        {"queue_number", each.number},
                        {"qos", each.options & 3}});
    }
    about.lane = part.head.lane;
    parts.push_back({{"lane", part.head.lane},
                     {"term", part.head.term},
                     {"index", part.head.index},
                     {"kind", kind < kinds.size() ? Json(kinds[kind]) : Json(kind)},
                     {"places", std::move(places)}});
  }
  out["parts"] = std::move(parts);
  return !out["message"].is_null();
}

bool read_session(const RowView& row, Json& out, About& about) {
  ByteReader key{row.key};
  const std::uint16_t lane = key.u16();
  out["lane"] = lane;
  const char tag = static_cast<char>(key.u8());
  if (tag == 'f') {
    const SessionNumber session = key.u64();
    storage::FilterRow filter;
    out["kind"] = "filter";
    out["client_id"] = row.owners.name(lane, session);
    about.add(out["client_id"]);
    out["session"] = session;
    out["filter"] = key.rest();
    if (!storage::decode_filter(row.value, filter)) return false;
    out["qos"] = filter.options & 3;
    return true;
  }
  if (tag == 'x') {
    const storage::StatesChanged logged{key.u64(), Bytes{row.value}};
    out["kind"] = "state_changes";
    out["number"] = logged.number;
    out["bytes"] = logged.changes.size();
    return key.done() && storage::parse_state_changes({&logged, 1}).has_value();
  }
  if (tag == 'd') {
    const storage::DeviceRowName name{static_cast<storage::DeviceRowKind>(key.u8()), key.rest()};
    return key.ok() && read_device_row(name, row.value, out, about);
  }
  storage::SessionRow session;
  if (!key.ok() || tag != 's' || !storage::decode_row(row.value, session)) return false;
  out["kind"] = "session";
  out["client_id"] = key.rest();
  about.add(out["client_id"]);
  out["session"] = session.number;
  out["user"] = session.identity;
  out["protocol"] = storage::protocol_level(session.protocol);
  out["expiry_s"] = session.expiry_s;
  out["epoch"] = session.epoch;
  out["connected"] = session.connected;
  out["changed_at"] = time_text(session.changed_wall);
  out["reason"] = session.reason;
  out["will"] = nullptr;
  if (session.will && session.will->message) {
    About ignored;
    out["will"] = message_json(*session.will->message, ignored);
  }
  return true;
}

bool read_cursor(const RowView& row, Json& out, About& about) {
  ByteReader key{row.key};
  storage::CursorRow cursor;
  out["kind"] = "cursor";
  const std::uint16_t lane = key.u16();
  out["lane"] = lane;
  const SessionNumber session = key.u64();
  if (!key.done() || !storage::decode_row(row.value, cursor)) return false;
  out["client_id"] = row.owners.name(lane, session);
  about.add(out["client_id"]);
  out["session"] = session;
  out["acknowledged_through"] = cursor.acked_through;
  out["sent_through"] = cursor.sent_through;
  out["acknowledged_beyond"] = cursor.done;
  out["released"] = cursor.released;
  return true;
}

// What a publish is to another node, which was away.
bool read_spooled(const RowView& row, ByteReader& key, Json& out, About& about) {
  out["kind"] = "spooled";
  out["lane"] = nullptr;
  out["member"] = key.u16();
  out["id"] = key.u64();
  const auto hop = broker::read_spooled(row.value);
  if (!key.done() || !hop) return false;
  const storage::MessageRef message = broker::message_of(*hop);
  out["message"] = message ? message_json(message->encoded(), about) : Json{};
  return true;
}

bool read_inbound(const RowView& row, Json& out, About& about) {
  ByteReader key{row.key};
  const std::uint16_t lane = key.u16();
  if (lane == storage::spool_lane) return read_spooled(row, key, out, about);
  out["lane"] = lane;
  out["id"] = key.u64();
  if (key.rest() == "r") {
    out["kind"] = "released";
    return key.ok();
  }
  storage::OutboxRow outbox;
  ByteReader value{row.value};
  const std::uint64_t entry = value.u64();
  if (!key.done() || !value.ok() || !storage::decode_outbox(value.rest(), outbox)) return false;
  constexpr std::array kinds = {"inbound", "will", "delayed"};
  const auto kind = static_cast<std::size_t>(outbox.kind);
  out["kind"] = kind < kinds.size() ? Json(kinds[kind]) : Json(kind);
  out["client_id"] = outbox.client_id;
  about.add(out["client_id"]);
  out["session"] = outbox.session;
  out["packet_id"] = outbox.packet_id;
  out["released"] = outbox.released;
  if (outbox.kind == storage::OutboxKind::delayed) out["due_at_store"] = outbox.due_at;
  if (outbox.user) out["user"] = *outbox.user;
  out["journal_number"] = entry;
  return true;
}

bool read_retained(const RowView& row, Json& out, About& about) {
  const storage::RetainedRow retained = storage::read_retained(row.value);
  if (!retained.message) return false;
  out["kind"] = "retained";
  out["topic"] = row.key;
  out["version"] = retained.version;
  out["message"] = message_json(retained.message->encoded(), about);
  return true;
}

bool read_ledger(const RowView& row, Json& out, About& about) {
  ByteReader key{row.key};
  storage::CommandRow command;
  out["kind"] = "command";
  out["lane"] = key.u16();
  if (!key.ok() || !storage::decode_command(row.value, command)) return false;
  out["client_id"] = command.device;
  about.add(out["client_id"]);
  out["id"] = command.id;
  out["name"] = command.name;
  out["payload"] = text_or_base64(command.payload);
  if (!command.group.empty()) out["group"] = text_or_base64(command.group);
  out["created_at"] = time_text(command.created_at);
  out["expires_at"] = time_text(command.expires_wall);
  Json& steps = out["states"] = Json::array();
  for (const storage::CommandStep& step : command.steps) {
    steps.push_back({{"state", broker::name(step.state)}, {"at", time_text(step.at)}});
  }
  out["result"] = text_or_base64(command.result);
  return true;
}

bool read_erasure(std::uint16_t lane, BytesView value, Json& out, About& about) {
  storage::StreamsErased erased;
  out["kind"] = "erasure";
  out["lane"] = lane;
  if (!storage::decode_row(value, erased)) return false;
  out["client_id"] = text_or_base64(erased.scope.device);
  about.add(out["client_id"]);
  out["id"] = erased.id;
  Json& streams = out["streams"] = Json::array();
  for (const auto& each : erased.streams) streams.push_back(text_or_base64(each.name));
  return true;
}

bool read_stream_fact(std::uint8_t tag, BytesView value, Json& out) {
  out["kind"] = tag == 'e' ? "date" : "sizes";
  if (storage::StreamDated date; tag == 'e' && storage::decode_row(value, date)) {
    out["offset"] = date.offset;
    out["until"] = static_cast<std::int64_t>(date.until);
    return true;
  }
  storage::StreamSized sizes;
  if (tag != 'n' || !storage::decode_row(value, sizes)) return false;
  out["spans"] = sizes.spans.size();
  return true;
}

bool read_stream(const RowView& row, Json& out, About& about) {
  if (const auto erasure = storage::parse_erasure_key(row.key))
    return read_erasure(erasure->lane, row.value, out, about);
  ByteReader key{row.key};
  out["lane"] = key.u16();
  const BytesView stream = key.bytes(key.u8());
  out["stream"] = stream;
  const char tag = static_cast<char>(key.u8());
  if (!key.ok()) return false;
  if (tag == 'c') {
    const BytesView name = key.rest();
    if (name == broker::gaps_consumer) {
      out["kind"] = "gaps";
      out["gaps"] = text_or_base64(row.value);
      return broker::OffsetGaps::parse(row.value).has_value();
    }
    const bool is_sink = name.starts_with(broker::sink_consumer_mark);
    out["kind"] = is_sink ? "sink" : "consumer";
    out[is_sink ? "sink" : "consumer"] = name.substr(is_sink ? 1 : 0);
    out["cursor"] = text_or_base64(row.value);
    // Programs may read these two fields of a table's row, so the JSON keeps them.
    if (const auto device = storage::device_row_name(stream, name))
      return read_device_row(*device, row.value, out, about);
    if (const auto record = storage::parse_record_row(stream, name, row.value))
      read_record_row(*record, out);
    return true;
  }
  if (tag == 'm') {
    storage::StreamMarked mark;
    out["kind"] = "mark";
    if (!storage::decode_row(row.value, mark)) return false;
    out["offset"] = mark.offset;
    out["first_offset"] = mark.first_offset;
    out["keys"] = mark.keys.size();
    return true;
  }
  if (tag == 'o') {
    storage::TimeRunsPut stored;
    out["kind"] = "time_runs";
    if (!storage::decode_row(row.value, stored)) return false;
    out["runs"] = stored.runs.size();
    return true;
  }
  if (tag == 'e' || tag == 'n') return read_stream_fact(tag, row.value, out);
  if (tag == 'p' || tag == 'q') {
    storage::PaceRow pace;
    out["kind"] = "pace";
    out["key"] = text_or_base64(key.rest());
    if (tag == 'q') return out["next"] = text_or_base64(row.value), true;
    if (!storage::decode_row(row.value, pace)) return false;
    out["split"] = pace.split;
    out["every_ms"] = pace.every;
    out["next"] = pace.next;
    out["parts"] = pace.parts;
    out["message"] = pace.message ? message_json(*pace.message, about) : Json{};
    return !out["message"].is_null();
  }
  storage::StreamRow record;
  out["kind"] = "record";
  out["offset"] = key.u64();
  if (tag != 'r' || !key.done() || !storage::decode_row(row.value, record)) return false;
  out["key"] = text_or_base64(record.key);
  out["sequence"] = record.sequence;
  out["note"] = nullptr;
  if (record.note != 0) {
    out["note"] = broker::name(static_cast<broker::StreamNote>(record.note));
    out["note_text"] = record.note_text;
  }
  out["message"] = record.message ? message_json(*record.message, about) : Json{};
  return !out["message"].is_null();
}

// The values include password hashes.
bool read_definition_names(const RowView& row, Json& out) {
  storage::DefinitionsRow definitions;
  if (!storage::decode_row(row.value, definitions)) return false;
  out["definitions"] = Json::array();
  for (const auto& each : definitions.entries) out["definitions"].push_back(each.name);
  return true;
}

bool read_clock_trust(const RowView& row, Json& out) {
  storage::ClockTrustRow trust;
  if (!storage::decode_row(row.value, trust)) return false;
  out["expects_sync"] = trust.expects_sync;
  for (const auto& each : trust.peers)
    out["leads_ms"][std::to_string(each.member)] = static_cast<std::int64_t>(each.lead);
  return true;
}

bool read_clock_settings(const RowView& row, Json& out) {
  storage::ClockRow clock;
  if (!storage::decode_row(row.value, clock)) return false;
  Json list = Json::array();
  for (const auto& each : clock.settings) {
    list.push_back({{"store_ms", each.store}, {"wall", time_text(each.wall)}});
  }
  out["clock"] = std::move(list);
  return true;
}

bool read_meta(const RowView& row, Json& out, About& /*about*/) {
  out["kind"] = row.key;
  storage::NodeRow node;
  if (row.key == storage::node_key) {
    if (!storage::decode_row(row.value, node)) return false;
    out["node"] = node.node;
    out["format"] = node.format;
    out["incarnation"] = node.incarnation;
    return true;
  }
  storage::BridgesRow bridges;
  if (row.key == storage::bridges_key) {
    if (!storage::decode_row(row.value, bridges)) return false;
    Json list = Json::array();
    for (const auto& each : bridges.bridges) {
      list.push_back({{"name", each.name}, {"client_id", each.client_id}});
    }
    out["bridges"] = std::move(list);
    return true;
  }
  if (row.key == storage::secret_key) {
    out["secret"] = "not shown";
    return true;
  }
  if (row.key == storage::scrub_key) return true;
  if (row.key == storage::clock_key) return read_clock_settings(row, out);
  storage::PausedSinksRow paused;
  if (row.key == storage::paused_sinks_key) {
    if (!storage::decode_row(row.value, paused)) return false;
    out["sinks"] = paused.names;
    return true;
  }
  if (row.key == storage::clock_trust_key) return read_clock_trust(row, out);
  if (row.key.starts_with(storage::definition_row_prefix)) {
    out["definitions"] =
        Json::array({Bytes{row.key.substr(storage::definition_row_prefix.size())}});
    return !row.value.empty();
  }
  if (row.key == storage::definitions_key) return read_definition_names(row, out);
  storage::RuleSwitchesRow switches;
  if (row.key == storage::rule_switches_key) {
    if (!storage::decode_row(row.value, switches)) return false;
    Json list = Json::array();
    for (const auto& each : switches.switches) {
      list.push_back({{"rule", each.rule},
                      {"enabled", each.enabled},
                      {"changed_at", time_text(each.changed_at)}});
    }
    out["rules"] = std::move(list);
    return true;
  }
  storage::BridgeFiltersRow filters;
  if (row.key == storage::bridge_filters_key) {
    if (!storage::decode_row(row.value, filters)) return false;
    Json list = Json::array();
    for (const auto& each : filters.bridges) {
      list.push_back({{"client_id", each.client_id}, {"filters", each.filters}});
    }
    out["bridges"] = std::move(list);
    return true;
  }
  storage::StopRow stop;
  if (row.key == storage::stop_key) {
    if (!storage::decode_row(row.value, stop)) return false;
    out["incarnation"] = stop.incarnation;
    return true;
  }
  storage::TimeRow time;
  if (row.key != storage::time_key || !storage::decode_row(row.value, time)) return false;
  out["store_ms"] = time.store;
  out["wall"] = time_text(time.wall);
  return true;
}

}  // namespace

Json Owners::name(std::uint16_t lane, SessionNumber session) const {
  const auto found = by_session.find({lane, session});
  return found == by_session.end() ? Json{} : Json(found->second);
}

const std::array<FamilyRow, storage::family_count> family_rows = {{
    {Family::journal, "journal", read_journal},
    {Family::session, "session", read_session},
    {Family::cursor, "cursor", read_cursor},
    {Family::inbound, "inbound", read_inbound},
    {Family::retained, "retained", read_retained},
    {Family::ledger, "ledger", read_ledger},
    {Family::stream, "stream", read_stream},
    {Family::meta, "meta", read_meta},
}};

}  // namespace naru::tools
