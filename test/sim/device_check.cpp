// test/sim/device_check.cpp
#include "test/sim/device_check.hpp"

#include <map>
#include <set>

#include "broker/fleet/alert/alert_set.hpp"
#include "broker/fleet/device/device_state.hpp"
#include "broker/session/leader/device_rows.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::test {
namespace {

constexpr BytesView state_filter = "load/+/1", report_stream = "reports";

struct DeviceFindings {
  std::map<Bytes, bool> is_connected;            // By the last event.
  std::map<Bytes, std::set<Bytes>> open_alerts;  // The topics, by device.
  std::set<Bytes> states;
  std::map<Bytes, std::size_t> records;  // Of report_stream, by device.
  std::vector<std::string> faults;

  void read_alert(BytesView value) {
    storage::StreamRow row;
    const auto message =
        storage::decode_row(value, row) ? storage::Message::decode(*row.message) : nullptr;
    if (!message) return faults.push_back("an alert event cannot be read");
    const storage::MessageView& event = message->view();
    std::set<Bytes>& open = open_alerts[row.key];
    const bool is_change = event.payload.find("raised") != BytesView::npos
                               ? open.emplace(event.topic).second
                               : open.erase(Bytes{event.topic}) != 0;
    if (!is_change || open.size() > 1)
      faults.push_back("an alert event is repeated or out of order: " + Bytes{event.payload});
  }

  void read_record(BytesView value) {
    storage::StreamRow row;
    if (!storage::decode_row(value, row) || row.sequence != ++records[row.key])
      faults.push_back("a report's record is out of sequence: " + row.key);
  }

  void read_event(BytesView value) {
    storage::StreamRow row;
    const auto message =
        storage::decode_row(value, row) ? storage::Message::decode(*row.message) : nullptr;
    if (!message) return faults.push_back("a presence event cannot be read");
    const bool connects = message->view().payload.find(R"("event":"connected")") != BytesView::npos;
    if (std::exchange(is_connected[row.key], connects) != connects) return;
    faults.push_back("a presence event repeats the one before it: " +
                     Bytes{message->view().payload});
  }
};

}  // namespace

void turn_devices_on(SimNodeOptions& options) {
  constexpr WallMillis day = 86'400'000;
  options.settings.fleet = {100, day, "presence", "commands", 0, nullptr};
  options.settings.state_log_bytes = 100;  // Compactions are frequent, and take several steps.
  const std::vector<broker::AlertDefinition> alerts{{"even", "received_at() % 2 = 0"},
                                                    {"odd", "received_at() % 2 = 1"}};
  options.settings.fleet.alerts = broker::AlertSet::compile(alerts, {}).value();
  options.settings.fleet.streams.alerts = "alerts";
  broker::RuleText rule;
  rule.name = "state";
  rule.from = {Bytes{state_filter}};
  rule.stream = broker::state_stream;
  rule.key = "${topic[1]}";
  rule.select = {"client_id as sender"};
  options.rules.push_back(broker::make_rule(rule).value());
  rule.name = rule.stream = report_stream;  // The two are joined; see joined_report.hpp.
  options.rules.push_back(broker::make_rule(rule).value());
}

std::vector<std::string> check_devices(const std::vector<const storage::KvStore*>& stores,
                                       const Timeline& run, bool has_all_events) {
  constexpr std::size_t lane_bytes = 2;
  const Bytes events = storage::stream_prefix(0, "presence").substr(lane_bytes) + 'r';
  const Bytes alerts = storage::stream_prefix(0, "alerts").substr(lane_bytes) + 'r';
  const Bytes reports = storage::stream_prefix(0, report_stream).substr(lane_bytes) + 'r';
  const Bytes states =
      storage::consumer_key(0, storage::device_rows_stream, Bytes{'\0', 's'}).substr(lane_bytes);
  DeviceFindings found;
  for (const storage::KvStore* const store : stores) {
    for (const auto rows = storage::scan_unpacked(*store, storage::Family::stream, {}, {});
         rows->valid(); rows->next()) {
      const BytesView key = rows->key().substr(lane_bytes);
      const Bytes value{rows->value()};
      if (has_all_events && key.starts_with(events)) found.read_event(value);
      if (key.starts_with(alerts)) found.read_alert(value);
      if (key.starts_with(reports)) found.read_record(value);
      if (key.starts_with(states) && broker::decode_state(&value).value().version != 0)
        found.states.emplace(key.substr(states.size()));
    }
  }
  if (has_all_events && found.is_connected.empty())
    found.faults.emplace_back("there are no presence events");
  for (const auto& [device, open] : found.open_alerts) {
    if (open.empty()) found.faults.push_back("a report's alert events are incomplete: " + device);
  }
  std::map<Bytes, std::size_t> acknowledged;
  for (const Publish& publish : run.publishes) {
    const BytesView topic = run.history.text(publish.topic);
    if (publish.qos == 0 || publish.acked == never || !filter_matches(state_filter, topic))
      continue;
    const BytesView below = topic.substr(topic.find('/') + 1);
    const Bytes device{below.substr(0, below.find('/'))};
    if (++acknowledged[device] > found.records[device])
      found.faults.push_back("fewer records than reports: " + run.history.line(publish.sent));
    if (found.states.contains(device)) continue;
    found.faults.push_back("acknowledged and not in a state: " + run.history.line(publish.sent));
  }
  return found.faults;
}

}  // namespace naru::test
