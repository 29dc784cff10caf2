// tools/naru/store/table_rows.cpp
#include "tools/naru/store/table_rows.hpp"

#include <algorithm>

#include "broker/shard/device_row_types.hpp"

namespace naru::tools {

namespace {

void describe_row(const broker::PresenceRow& row, Json& out) {
  out["connected"] = row.connected;
  out["connected_at"] = time_text(row.connected_at);
  out["last_seen"] = time_text(row.last_seen);
  out["address"] = row.address;
  out["identity"] = text_or_base64(row.identity);
}

// The sections stay JSON text, so that numbers keep their digits.
void describe_row(const broker::DeviceState& row, Json& out) {
  out["version"] = row.version;
  out["updated_at"] = time_text(row.updated_at);
  out["reported"] = text_or_base64(broker::values_json(row.reported.leaves()));
  out["desired"] = text_or_base64(broker::values_json(row.desired.leaves()));
}

void describe_row(const broker::CommandGuard& row, Json& out) {
  out["condition"] = text_or_base64(row.condition);
  out["max_age_s"] = row.max_age_s;
}

void describe_row(const broker::CommandSender& row, Json& out) {
  out["sender"] = text_or_base64(row.name);
  out["token_id"] = text_or_base64(row.token_id);
  out["limited"] = row.is_limited;
}

void describe_row(const broker::MqttSender& row, Json& out) {
  out["user"] = text_or_base64(row.user);
  out["sender_client_id"] = text_or_base64(row.client_id);
  out["response_topic"] = text_or_base64(row.response_topic);
}

void describe_row(const broker::MappedRow& row, Json& out) {
  out["mapping"] = text_or_base64(row.mapping);
}

void describe_row(const broker::ServedRow& row, Json& out) {
  out["program"] = text_or_base64(row.program);
  out["online"] = row.is_online;
}

void describe_row(const broker::TimedGuard& row, Json& out) {
  describe_row(row.guard, out);
  out["for_s"] = row.guard.for_s;
}

void describe_row(const broker::PauseRow& row, Json& out) { out["paused"] = row.is_paused; }

void describe_row(const broker::HoldRow& row, Json& out) {
  out["backup_at"] = time_text(row.backup_at);
}

void describe_row(const broker::ShadowIndex& row, Json& out) { out["names"] = row.names(); }

void describe_row(const broker::LorawanRow& row, Json& out) {
  out["application"] = row.application;
  Json& downlinks = out["downlinks"] = Json::array();
  for (const auto& each : row.downlinks) downlinks.push_back(each.command);
}

void describe_row(const broker::GeoPosition& row, Json& out) {
  out["lat"] = row.lat();
  out["lon"] = row.lon();
  out["at"] = row.at;
}

void describe_row(const broker::UnfitValues& row, Json& out) {
  out["before"] = time_text(row.before);
  Json& fields = out["fields"] = Json::array();
  for (Bytes path : row.paths) {
    std::ranges::replace(path, '\0', '.');
    fields.push_back(text_or_base64(BytesView{path}.substr(0, path.size() - 1)));
  }
}

void describe_row(const broker::AlertRow& row, Json& out) {
  out["pending"] = row.pending.size();
  Json& open = out["open"] = Json::array();
  for (const broker::OpenAlert& each : row.open) {
    open.push_back({{"alert", text_or_base64(each.name)},
                    {"raised_at", time_text(each.raised_at)},
                    {"values", text_or_base64(each.values)},
                    {"acknowledged_at", time_text(each.acknowledged_at)},
                    {"acknowledged_by", text_or_base64(each.acknowledged_by)}});
  }
}

void describe_row(const broker::TripRow& row, Json& out) {
  Json& open = out["open"] = Json::array();
  for (const broker::OpenTrip& each : row.open) {
    open.push_back({{"trip", text_or_base64(each.name)},
                    {"started_at", time_text(each.started_at)},
                    {"distance_m", each.distance_mm / 1000}});
  }
}

void describe_row(const broker::MeasurementRow& row, Json& out) {
  Json& entries = out["measured"] = Json::array();
  for (const broker::MeasurementTimes& times : row.entries) {
    Json& spans = entries.emplace_back(Json::array());
    for (const auto& [from, to] : times.spans())
      spans.push_back({{"from", time_text(from)}, {"to", time_text(to)}});
  }
}

void describe_row(const broker::DeviceTags& row, Json& out) {
  Json& tags = out["tags"] = Json::object();
  for (const broker::DeviceTag& each : row.tags) tags[each.key] = text_or_base64(each.value);
}

void describe_row(const broker::FixDoubtRow& row, Json& out) {
  if (row.doubt) out["at"] = time_text(row.doubt->at);
  if (row.late_half) out["late_coordinate"] = text_or_base64(row.late_half->value);
}

void describe_row(const broker::TimelineRow& row, Json& out) {
  out["usual_ms"] = row.usual_ms;
  out["left_out"] = row.left_out.count;
}

void describe_row(const broker::GapsRow& row, Json& out) {
  Json& gaps = out["gaps"] = Json::array();
  for (const broker::Gap& each : row.gaps) {
    gaps.push_back({{"from", time_text(each.reached)},
                    {"to", time_text(each.to)},
                    {"values", text_or_base64(broker::values_json(each.values.leaves()))}});
  }
}

void describe_row(const broker::LateSamplesRow& row, Json& out) {
  Json& times = out["samples"] = Json::array();
  for (const broker::LateSample& each : row.samples) times.push_back(time_text(each.at));
}

void describe_row(const broker::LateUploads& row, Json& out) {
  Json& periods = out["periods"] = Json::array();
  for (const auto& [from, to, delay] : row.reaching(INT64_MAX))
    periods.push_back({{"from", time_text(from)}, {"to", time_text(to)}, {"delay_ms", delay}});
}

void describe_row(const broker::OfflineChoiceRow& row, Json& out) {
  out["if_offline"] = broker::name(row.choice);
}

void describe_row(const broker::TrafficRow& row, Json& out) {
  out["counted_at"] = time_text(row.counted_at);
  out["bytes_today"] = row.today.bytes();
  out["bytes_month"] = row.month.bytes();
}

void describe_row(const broker::TagHistory& row, Json& out) {
  Json& periods = out["periods"] = Json::array();
  for (const broker::TagHistory::Period& each : row.periods) {
    Json& period = periods.emplace_back(Json{{"until", time_text(each.until)}});
    describe_row(each.tags, period);
  }
}

}  // namespace

bool read_device_row(storage::DeviceRowName name, BytesView value, Json& out, About& about) {
  out["client_id"] = text_or_base64(name.device());
  about.add(out["client_id"]);
  if (name.id != name.device())
    out["name"] = text_or_base64(name.id.substr(name.device().size() + 1));
  return broker::decode_device_row(name.kind, value, [&](const char* kind, const auto& row) {
    out["kind"] = kind;
    describe_row(row, out);
  });
}

void read_record_row(const storage::RecordRow& row, Json& out) {
  out["kind"] = row.name.empty() ? "record_set" : "api_record";
  out["version"] = row.version;
  if (row.name.empty()) return;
  out["name"] = text_or_base64(row.name);
  out["value"] = text_or_base64(row.value);
}

}  // namespace naru::tools
