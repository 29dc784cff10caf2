// broker/fleet/lorawan/chirpstack_event.cpp
#include "broker/fleet/lorawan/chirpstack_event.hpp"

#include <algorithm>
#include <array>

#include "broker/rules/evidence.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/time_text.hpp"
#include "storage/base/byte_reader.hpp"

namespace naru::broker {
namespace {

using storage::CommandState;

// The fields of all types of events. JSON for Protocol Buffers may leave out a default value.
class EventFields {
 public:
  enum Name : std::uint8_t {
    deduplication_id,
    event_time,
    device_name,
    object,
    data,
    f_port,
    f_cnt,
    data_rate,
    rssi,
    snr,
    margin,
    battery_level,
    battery_unavailable,
    external_power,
    latitude,
    longitude,
    queue_item,
    acknowledged,
    logged_item,
    log_code,
    description,
    count,
  };

  explicit EventFields(BytesView payload) {
    constexpr std::size_t first = 0;
    static const std::array<JsonPath, count> paths{{
        {"deduplicationId"},
        {"time"},
        {"deviceInfo", "deviceName"},
        {"object"},
        {"data"},
        {"fPort"},
        {"fCnt"},
        {"dr"},
        {"rxInfo", first, "rssi"},
        {"rxInfo", first, "snr"},
        {"margin"},
        {"batteryLevel"},
        {"batteryLevelUnavailable"},
        {"externalPowerSource"},
        {"location", "latitude"},
        {"location", "longitude"},
        {"queueItemId"},
        {"acknowledged"},
        {"context", "queue_item_id"},
        {"code"},
        {"description"},
    }};
    is_json_ = scan_json(payload, paths, found_);
    if (!is_json_) found_ = {};
  }

  bool is_json() const { return is_json_; }
  const JsonSpan& operator[](Name name) const { return found_[name]; }
  bool is_true(Name name) const { return found_[name].raw == "true"; }
  // Returns the JSON of a number or a short string, or else the fallback.
  BytesView scalar(Name name, BytesView fallback = {}) const {
    constexpr std::size_t bytes_max = 512;
    const JsonSpan& value = found_[name];
    const bool is_scalar =
        value.kind == JsonSpan::Kind::number || value.kind == JsonSpan::Kind::text;
    return is_scalar && value.raw.size() <= bytes_max ? value.raw : fallback;
  }
  Bytes text(Name name) const {
    Bytes scratch;
    return Bytes{scalar(name).starts_with('"') ? said(found_[name], scratch) : BytesView{}};
  }

 private:
  std::array<JsonSpan, count> found_;
  bool is_json_ = false;
};

StateUpdate as_reported(BytesView object) {
  std::vector<Bytes> empty_objects;
  auto leaves = flatten_patch({JsonSpan::Kind::object, object}, false, &empty_objects);
  return leaves ? StateUpdate{std::move(*leaves), {}, {}, std::move(empty_objects)} : StateUpdate{};
}

StateUpdate link_values(const ChirpstackTopic& topic, const EventFields& fields) {
  using enum EventFields::Name;
  JsonObjectWriter link;
  link.text("application", topic.application);
  if (const BytesView known = fields.scalar(device_name); !known.empty()) link.raw("name", known);
  if (topic.event == "up") {
    link.raw("f_port", fields.scalar(f_port, "0"));
    link.raw("f_cnt", fields.scalar(f_cnt, "0"));
    link.raw("data", fields.scalar(data, R"("")"));
    link.raw("dr", fields.scalar(data_rate, "0"));
    link.raw("rssi", fields.scalar(rssi));
    link.raw("snr", fields.scalar(snr, fields.scalar(rssi).empty() ? "" : "0"));
  } else if (topic.event == "status") {
    const bool has_level = !fields.is_true(battery_unavailable) && !fields.is_true(external_power);
    link.raw("margin", fields.scalar(margin, "0"));
    link.raw("battery_level", has_level ? fields.scalar(battery_level, "0") : BytesView{});
  } else if (topic.event == "location") {
    link.raw("latitude", fields.scalar(latitude, "0"));
    link.raw("longitude", fields.scalar(longitude, "0"));
  } else if (topic.event != "join") {
    return {};
  }
  return as_reported(R"({"lorawan":)" + link.finish() + "}");
}

std::optional<DownlinkReport> report_of(BytesView event, const EventFields& fields) {
  using enum EventFields::Name;
  if (event == "txack") return DownlinkReport{fields.text(queue_item), CommandState::sent};
  if (event == "ack" && fields.is_true(acknowledged)) {
    return DownlinkReport{fields.text(queue_item), CommandState::succeeded};
  }
  if (event == "ack") {
    return DownlinkReport{fields.text(queue_item), CommandState::failed,
                          "the device did not acknowledge the downlink"};
  }
  // ChirpStack has discarded the downlink. The ledger expires a command by itself.
  if (event != "log" || fields.text(log_code) == "EXPIRED") return std::nullopt;
  return DownlinkReport{fields.text(logged_item), CommandState::failed,
                        "ChirpStack: " + fields.text(description)};
}

}  // namespace

ChirpstackEvent parse_chirpstack_event(const ChirpstackTopic& topic, BytesView payload,
                                       WallMillis received_at) {
  using enum EventFields::Name;
  const EventFields fields{payload};
  ChirpstackEvent event;
  // One frame can cause events of several types, and they share its deduplicationId.
  const Bytes id = fields.text(deduplication_id);
  const bool has_own_id = !id.empty() && (topic.event == "up" || topic.event == "join");
  const Bytes digest = sha256(Bytes{topic.event}.append("/").append(has_own_id ? id : payload));
  event.key = ByteReader{digest}.u64();
  event.is_from_device = topic.event == "up" || topic.event == "join" || topic.event == "status" ||
                         (topic.event == "ack" && fields.is_true(acknowledged));
  const std::int64_t stated = parse_time_text(fields.text(event_time)).value_or(0);
  event.evidence = stated > 0 ? Evidence::of_stated_time(static_cast<double>(stated), received_at)
                              : Evidence::of_arrival();
  event.at = stated > 0 ? event.evidence.measured_at : received_at;
  if (!fields.is_json()) return event;
  if (topic.event == "up" && fields[object].kind == JsonSpan::Kind::object) {
    event.decoded = as_reported(fields[object].raw);
  }
  // An empty string and an empty object have two bytes.
  const bool has_content = fields[data].raw.size() > 2 || fields[object].raw.size() > 2;
  event.is_undecoded = topic.event == "up" && has_content && event.decoded.reported.empty();
  event.link = link_values(topic, fields);
  event.report = report_of(topic.event, fields);
  return event;
}

}  // namespace naru::broker
