// broker/shard/device_row_types.hpp
//
// The type and the name of each kind of device row, for the tools that check or show all of them.
//
// A pure function. Any thread.
#pragma once

#include "broker/fleet/alert/backlog_rows.hpp"
#include "broker/fleet/alert/tag_history.hpp"
#include "broker/fleet/aws_iot/shadow_documents.hpp"
#include "broker/fleet/device/device_tags.hpp"
#include "broker/fleet/device/late_uploads.hpp"
#include "broker/fleet/device/presence_row.hpp"
#include "broker/fleet/device/state_condition.hpp"
#include "broker/fleet/device/traffic_row.hpp"
#include "broker/fleet/lorawan/lorawan_row.hpp"
#include "broker/fleet/mapping/mapped_row.hpp"
#include "broker/session/command/command_sender.hpp"
#include "broker/session/command/offline_choice.hpp"
#include "broker/session/leader/command_holds.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

// Calls visit(name of the kind, row). Returns false, and does not, if the row cannot be decoded.
template <class Visitor>
bool decode_device_row(DeviceRowKind kind, BytesView value, const Visitor& visit) {
  const auto as = [&](const char* name, auto row) {
    if (!storage::decode_row(value, row)) return false;
    visit(name, row);
    return true;
  };
  switch (kind) {
    case DeviceRowKind::presence: return as("presence", PresenceRow{});
    case DeviceRowKind::state: return as("state", DeviceState{});
    case DeviceRowKind::shadow: return as("shadow", DeviceState{});
    case DeviceRowKind::guard: return as("guard", CommandGuard{});
    case DeviceRowKind::waiting_guard: return as("waiting_guard", CommandGuard{});
    case DeviceRowKind::last_fix: return as("last_fix", GeoPosition{});
    case DeviceRowKind::hold: return as("hold", HoldRow{});
    case DeviceRowKind::pause: return as("pause", PauseRow{});
    case DeviceRowKind::shadows: return as("shadows", ShadowIndex{});
    case DeviceRowKind::lorawan: return as("lorawan", LorawanRow{});
    case DeviceRowKind::unfit_values: return as("unfit_values", UnfitValues{});
    case DeviceRowKind::alerts: return as("alerts", AlertRow{});
    case DeviceRowKind::trips: return as("trips", TripRow{});
    case DeviceRowKind::tags: return as("tags", DeviceTags{});
    case DeviceRowKind::sender: return as("sender", CommandSender{});
    case DeviceRowKind::mqtt_sender: return as("mqtt_sender", MqttSender{});
    case DeviceRowKind::mapped: return as("mapped", MappedRow{});
    case DeviceRowKind::served: return as("served", ServedRow{});
    case DeviceRowKind::measurement_times: return as("measurement_times", MeasurementRow{});
    case DeviceRowKind::timed_guard: return as("timed_guard", TimedGuard{});
    case DeviceRowKind::fix_doubt: return as("fix_doubt", FixDoubtRow{});
    case DeviceRowKind::alert_state: return as("alerts", AlertState{});
    case DeviceRowKind::trip_state: return as("trips", TripState{});
    case DeviceRowKind::timeline: return as("timeline", TimelineRow{});
    case DeviceRowKind::gaps: return as("gaps", GapsRow{});
    case DeviceRowKind::late_samples: return as("late_samples", LateSamplesRow{});
    case DeviceRowKind::tag_history: return as("tag_history", TagHistory{});
    case DeviceRowKind::late_uploads: return as("late_uploads", LateUploads{});
    case DeviceRowKind::offline_choice: return as("offline_choice", OfflineChoiceRow{});
    case DeviceRowKind::traffic: return as("traffic", TrafficRow{});
  }
  return false;
}

}  // namespace naru::broker
