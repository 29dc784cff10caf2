// test/sim/fleet/bridge_check.cpp
#include "test/sim/fleet/bridge_check.hpp"

#include <nlohmann/json.hpp>

#include "broker/mqtt/age_claim.hpp"

namespace naru::test {
namespace {

// A date is late by the delay of the bridge's CONNECT, which a stall extends up to its timeout.
constexpr WallMillis bridged_date_early_max = 2'000, bridged_date_late_max = 35'000;

Bytes bridged_topic(const Car& car) { return "vehicles/" + car.id + "/telemetry"; }

std::string bridged_name(const Car& car, std::size_t serial) {
  return car.id + "'s bridged report " + std::to_string(serial);
}

}  // namespace

BridgeCheck::BridgeCheck(World& world, const std::vector<Car*>& cars) : world_(world) {
  for (Car* const car : cars) tracks_.push_back({car, &world.events.bridged[car->id]});
  if (!world.chooses("bridged-dates", 0.7)) return;
  MqttClient& subscriber = world.add_client({.id = "bridge-check", .is_persistent = false});
  subscriber.on_message.emplace_back([this](const mqtt::Publish& each) { check_date(each); });
  for (const Car* const car : cars) subscriber.options.filters.push_back(bridged_topic(*car));
}

// ---- the bridge's packets ----------------------------------------------------------------------

BridgeCheck::Sent BridgeCheck::identify(BytesView topic, BytesView payload) {
  const std::optional<std::size_t> serial = Car::serial_of(payload);
  for (Track& track : tracks_) {
    if (!serial || topic != bridged_topic(*track.car)) continue;
    while (track.passages.size() <= *serial) {
      const Report& own = track.car->reports().at(track.passages.size());
      track.at_broker->push_back({.measured_at = own.measured_at, .speed = own.speed});
      track.passages.emplace_back();
    }
    return {&track, *serial};
  }
  return {};
}

void BridgeCheck::on_publish(const mqtt::Publish& publish) {
  Bytes& topic = link_.aliases[publish.topic_alias];
  if (!publish.topic.empty()) topic = publish.topic;
  const Sent sent = identify(topic, publish.payload);
  if (publish.packet_id != 0) link_.in_flight[publish.packet_id] = sent;
  if (sent.track == nullptr) return;
  const Car& car = *sent.track->car;
  Report& report = (*sent.track->at_broker)[sent.serial];
  world_.trace("the bridge sends ", car.id, "'s report ", sent.serial);
  world_.events.bridge_sends.emplace_back(&car, sent.serial);
  if (report.attempts++ == 0) report.first_sent_at = world_.wall();
  if (++link_.copies[{car.id, sent.serial}] > car.reports()[sent.serial].attempts)
    world_.fail(bridged_name(car, sent.serial) + " is repeated on one connection");
}

void BridgeCheck::on_sent(BytesView packets) {
  for (mqtt::Frame frame; mqtt::next_frame(packets, 0, frame) == mqtt::Framing::complete;
       packets.remove_prefix(frame.size)) {
    if (mqtt::type_of(frame) != mqtt::PacketType::publish) continue;
    mqtt::Publish publish;
    NARU_CHECK(mqtt::decode_publish(frame, mqtt::Version::v5, publish) == mqtt::DecodeError::none);
    on_publish(publish);
  }
}

bool BridgeCheck::on_received(BytesView bytes, Server& server) {
  bool is_any_accepted = false;
  link_.unread += bytes;
  for (mqtt::Frame frame; mqtt::next_frame(link_.unread, 0, frame) == mqtt::Framing::complete;
       link_.unread.erase(0, frame.size)) {
    if (mqtt::type_of(frame) != mqtt::PacketType::puback) continue;
    mqtt::Ack ack;
    NARU_CHECK(mqtt::decode_ack(frame, mqtt::Version::v5, ack) == mqtt::DecodeError::none);
    const auto sent = link_.in_flight.extract(ack.packet_id);
    if (!sent || sent.mapped().track == nullptr) continue;
    const auto [track, serial] = sent.mapped();
    if (mqtt::is_failure(ack.reason)) {
      world_.trace(bridged_name(*track->car, serial), " is refused: ", mqtt::name(ack.reason));
      world_.events.bridge_refusals.emplace(track->car->id, serial);
      world_.note_harm(server, bridged_name(*track->car, serial) + " is refused");
      continue;
    }
    is_any_accepted = true;
    Report& report = (*track->at_broker)[serial];
    if (std::exchange(report.answer, Report::Answer::acknowledged) != Report::Answer::none)
      continue;
    world_.trace(bridged_name(*track->car, serial), " is acknowledged by ", server.name);
    world_.count("bridged reports");
    report.answered_at = world_.wall();
    track->unread.push_back(serial);
  }
  return is_any_accepted;
}

// ---- the stream --------------------------------------------------------------------------------

void BridgeCheck::step() {
  for (Track& track : tracks_) {
    if (track.wants_read() && world_.wall() >= track.read_at) read(track);
  }
}

WallMillis BridgeCheck::next_event() const {
  WallMillis next = no_event;
  for (const Track& track : tracks_) {
    if (track.wants_read()) next = std::min(next, track.read_at);
  }
  return next;
}

bool BridgeCheck::has_read_all() const {
  return std::ranges::all_of(tracks_, [](const Track& each) { return each.unread.empty(); });
}

void BridgeCheck::read(Track& track) {
  track.is_reading = true;
  const Bytes from = track.cursor.empty() ? "earliest" : track.cursor;
  world_.call(
      "GET",
      "/v1/streams/" + Bytes{telemetry_stream} + "/records?key=" + track.car->id + "&from=" + from,
      {},
      [this, &track, asked_at = world_.wall(), awaited = track.unread.size()](const Reply& reply) {
        track.is_reading = false;
        on_page(track, reply, asked_at, awaited);
      });
}

// The first `awaited` of the unread reports were acknowledged before the request.
void BridgeCheck::on_page(Track& track, const Reply& reply, WallMillis asked_at,
                          std::size_t awaited) {
  const auto page = nlohmann::json::parse(reply.body, nullptr, false);
  if (reply.status != 200 || page.contains("missing_lanes")) {
    track.read_pause = std::clamp<WallMillis>(track.read_pause * 4, 500, hour_ms);
    track.read_at = world_.wall() + track.read_pause;
    return;
  }
  track.read_pause = 0;
  if (page.value("lost", 0) != 0) track.lost_at = world_.wall();
  track.cursor = page.at("cursor").get<Bytes>();
  for (const auto& record : page.at("records")) {
    const Sent sent = identify(record.value("topic", ""), record.value("payload", ""));
    if (sent.track != &track) return world_.fail("a record of " + track.car->id + " is no report");
    world_.note_sighting({*track.car, sent.serial, asked_at, "the stream"});
    on_record(track, sent.serial);
  }
  if (page.value("more", false)) return;
  for (std::size_t i = 0; i < awaited; ++i) {
    const std::size_t serial = track.unread[i];
    if (track.passages[serial].copies == 0 && !may_be_gone(track, serial))
      world_.fail(bridged_name(*track.car, serial) + " is not in the stream");
  }
  track.unread.erase(track.unread.begin(),
                     track.unread.begin() + static_cast<std::ptrdiff_t>(awaited));
}

void BridgeCheck::on_record(Track& track, std::size_t serial) {
  const unsigned copies = ++track.passages[serial].copies;
  if (copies > 1) world_.count("repeated bridged reports");
  if (copies > (*track.at_broker)[serial].attempts)
    world_.fail(bridged_name(*track.car, serial) + " is stored more often than it was sent");
  if (copies == 1 && serial < track.next_serial && !may_be_gone(track, serial) &&
      !world_.may_lose_first_copy(*track.car, serial))
    world_.fail(bridged_name(*track.car, serial) + " is stored after a later one");
  track.next_serial = std::max(track.next_serial, serial + 1);
}

// Returns true if retention, an erasure or a restore can have removed a record before it was read.
bool BridgeCheck::may_be_gone(const Track& track, std::size_t serial) const {
  const Report& report = (*track.at_broker)[serial];
  const WallMillis stored_by = report.answered_at != 0 ? report.answered_at : no_event;
  const auto undoes = [&](const DataEvents::Restore& restore) {
    return restore.backup_at <= stored_by && report.first_sent_at <= restore.restored_at;
  };
  return track.lost_at >= report.first_sent_at ||
         world_.events.may_be_erased(*track.car, serial, stored_by) ||
         std::ranges::any_of(world_.events.restores, undoes);
}

void BridgeCheck::check(std::uint64_t dropped) {
  std::uint64_t missing = 0;
  std::string example;
  for (const Track& track : tracks_) {
    const Car& car = *track.car;
    for (std::size_t serial = 0; serial < car.reports().size(); ++serial) {
      const bool has_arrived =
          world_.events.at_broker(car, serial).answer == Report::Answer::acknowledged ||
          (serial < track.passages.size() && track.passages[serial].copies != 0);
      if (has_arrived || car.reports()[serial].answer != Report::Answer::acknowledged) continue;
      if (missing++ == 0) example = bridged_name(car, serial);
    }
  }
  world_.count("reports dropped by the Pi", missing);
  if (missing > dropped) {
    world_.fail("the Pi has lost " + std::to_string(missing) + " acknowledged reports, such as " +
                example + ", and counted " + std::to_string(dropped));
  }
}

// ---- dates -------------------------------------------------------------------------------------

void BridgeCheck::check_date(const mqtt::Publish& message) {
  const auto [track, serial] = identify(message.topic, message.payload);
  if (track == nullptr) return;
  // The Pi has received the report from its first attempt to its answer.
  const Report& own = track->car->reports()[serial];
  const WallMillis received_by = own.answered_at != 0 ? own.answered_at : world_.wall();
  const std::string name = bridged_name(*track->car, serial);
  if (!mqtt::claims_age(message.properties)) {
    if ((*track->at_broker)[serial].first_sent_at > received_by + mqtt::live_age_ms)
      world_.fail(name + " has waited on the Pi, and arrives without an age");
    return;
  }
  if (world_.has("wrong-clock")) return;  // The fleet's broker dates it by its own clock.
  const WallMillis date = mqtt::gateway_time(message.properties, no_event);
  if (date == 0) return world_.fail(name + " has an age and no date");
  // pi-in-a-car.md, "Reports": no clock may have dated an earlier boot.
  const bool is_undated =
      mqtt::find_user_property(message.properties, mqtt::undated_property).has_value();
  world_.count(is_undated ? "undated bridged reports" : "dated bridged reports");
  if (date + bridged_date_early_max < own.measured_at ||
      (!is_undated && date > received_by + bridged_date_late_max)) {
    world_.fail(name + " of " + world_.time_text(own.first_sent_at) + " is dated " +
                world_.time_text(date));
  }
}

}  // namespace naru::test
