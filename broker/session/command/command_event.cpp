// broker/session/command/command_event.cpp
#include "broker/session/command/command_event.hpp"

#include "broker/mqtt/properties.hpp"
#include "broker/session/command/command_ending.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::broker {
namespace {

void add_event_reason(JsonObjectWriter& event, const CommandRow& row, CommandReason delay) {
  const CommandReason reason = delay != CommandReason::none ? delay : ending_reason(row);
  if (reason != CommandReason::none) event.text("reason_code", name(reason));
  if (delay == CommandReason::none) return;
  event.text("queued_reason", sentence(delay));
  event.raw("undelivered", "true");
}

}  // namespace

Bytes command_event(const CommandRow& row, const CommandSender& sender, CommandReason delay) {
  JsonObjectWriter event;
  event.text("device", row.device);
  event.text("id", row.id);
  event.text("name", row.name);
  event.text("group", row.group);
  event.text("state", name(state_of(row)));
  event.number("at", row.steps.back().at);
  event.number("version", row.steps.size());
  event.raw("result", row.result);
  add_event_reason(event, row, delay);
  if (row.steps.size() == 1 || delay != CommandReason::none) {
    event.raw("payload", row.payload);
    event.number("expires_at", row.expires_wall);
    if (!sender.name.empty()) event.text("sender", sender.name);
  }
  if (const BytesView chosen = chosen_id(sender, row.id); !chosen.empty())
    event.text("chosen_id", chosen);
  return event.finish();
}

Bytes sender_event(const CommandRow& row, const CommandSender& sender, CommandReason delay) {
  JsonObjectWriter event;
  event.text("device", row.device);
  event.text("id", chosen_id(sender, row.id));
  event.text("name", row.name);
  event.text("state", name(state_of(row)));
  event.number("at", row.steps.back().at);
  event.number("version", row.steps.size());
  event.raw("result", result_for_clients(row));
  add_event_reason(event, row, delay);
  if (delay != CommandReason::none) event.number("expires_at", row.expires_wall);
  return event.finish();
}

Bytes response_properties(const MqttSender& sender) {
  Bytes properties;
  if (!sender.correlation_data.empty()) {
    ByteWriter writer{properties};
    writer.u8(mqtt::property::correlation_data);
    writer.block16(sender.correlation_data);
  }
  return properties;
}

}  // namespace naru::broker
