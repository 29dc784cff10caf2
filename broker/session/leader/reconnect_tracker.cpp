// broker/session/leader/reconnect_tracker.cpp
#include "broker/session/leader/reconnect_tracker.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/context/bridge_lock_id.hpp"

namespace naru::broker {

namespace {

constexpr std::uint32_t flap_window_s = 300;
constexpr std::uint32_t flap_quiet_s = 120;  // Without a connect for so long, an id is forgotten.
constexpr std::uint16_t flap_connects = 20, flap_takeovers = 10;

std::uint32_t flap_seconds(StoreMillis now) { return static_cast<std::uint32_t>(now / 1000); }

// FNV-1a. std::hash has too few bits for both a slot and a tag on 32-bit machines.
std::uint64_t flap_hash(BytesView client_id) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char each : client_id)
    hash = (hash ^ static_cast<unsigned char>(each)) * 0x100000001b3;
  return hash;
}

}  // namespace

bool ReconnectTracker::Window::is_over(std::uint32_t now_s) const {
  return now_s > began_s + flap_window_s || now_s > last_s + flap_quiet_s;
}

void ReconnectTracker::Window::add(const Arrival& arrival, bool is_takeover) {
  const std::uint32_t now_s = flap_seconds(arrival.now);
  if (is_over(now_s)) *this = {tag, now_s, now_s, 0, 0};
  const auto user = static_cast<std::uint32_t>(flap_hash(arrival.verified_user) >> 32);
  has_several_users |= std::exchange(user_tag, user) != user && connects + takeovers != 0;
  last_s = now_s;
  std::uint16_t& counter = is_takeover ? takeovers : connects;
  if (counter < flap_connects) ++counter;
}

bool ReconnectTracker::Window::reaches_limit() const {
  return connects >= flap_connects || takeovers >= flap_takeovers;
}

bool ReconnectTracker::Named::flaps(std::uint32_t now_s) const {
  return now_s <= reached_limit_s + flap_window_s && now_s <= window.last_s + flap_quiet_s;
}

void ReconnectTracker::on_connect(const Arrival& arrival) { count(arrival, false); }

void ReconnectTracker::on_takeover(const Arrival& arrival, BytesView evicted_address) {
  if (FlappingClient* const client = count(arrival, true))
    client->evicted_address = evicted_address;
}

FlappingClient* ReconnectTracker::count(const Arrival& arrival, bool is_takeover) {
  if (arrival.address == own_bridge_address) return nullptr;
  const std::uint32_t now_s = flap_seconds(arrival.now);
  if (!named_.empty() && std::exchange(swept_s_, now_s) != now_s)
    std::erase_if(named_, [&](const auto& each) { return !each.second.flaps(now_s); });
  Named* named = nullptr;
  if (const auto found = named_.find(arrival.client_id); found != named_.end()) {
    named = &found->second;
    named->window.add(arrival, is_takeover);
    ++(is_takeover ? named->client.takeovers : named->client.connects);
  } else {
    named = count_in_slot(arrival, is_takeover);
  }
  if (named == nullptr) return nullptr;
  if (named->window.reaches_limit()) named->reached_limit_s = now_s;
  FlappingClient& client = named->client;
  client.last_at = arrival.wall;
  client.address = arrival.address;
  client.is_user_name = arrival.client_id == arrival.user;
  if (client.only_user != arrival.verified_user) client.only_user.reset();
  client.is_taken_over = 2 * client.takeovers >= client.connects;
  return &client;
}

// Returns the id's new entry once it reaches a limit, or null.
ReconnectTracker::Named* ReconnectTracker::count_in_slot(const Arrival& arrival, bool is_takeover) {
  const std::uint32_t now_s = flap_seconds(arrival.now);
  const std::uint64_t hash = flap_hash(arrival.client_id);
  const auto tag = static_cast<std::uint32_t>(hash >> 32);
  Window& slot = slots_[static_cast<std::size_t>(hash % slot_count)];
  if (slot.tag != tag) {
    // An id that has come again keeps its slot, or the rest of a large fleet would hide it.
    if (slot.connects > 1 && !slot.is_over(now_s)) return nullptr;
    slot = {tag, now_s, now_s, 0, 0};
  }
  slot.add(arrival, is_takeover);
  if (!slot.reaches_limit() || named_.size() == flapping_max) return nullptr;
  Named& named = named_[Bytes{arrival.client_id}];
  named.window = std::exchange(slot, {});
  named.client.client_id = arrival.client_id;
  named.client.connects = named.window.connects;
  named.client.takeovers = named.window.takeovers;
  if (!named.window.has_several_users) named.client.only_user = arrival.verified_user;
  const WallMillis counted = WallMillis{now_s - named.window.began_s} * 1000;
  named.client.since = arrival.wall - std::min(arrival.wall, counted);
  return &named;
}

const FlappingClient* ReconnectTracker::find(BytesView client_id, StoreMillis now) const {
  const auto found = named_.find(client_id);
  if (found == named_.end() || !found->second.flaps(flap_seconds(now))) return nullptr;
  return &found->second.client;
}

std::vector<FlappingClient> ReconnectTracker::flapping(StoreMillis now) const {
  std::vector<FlappingClient> clients;
  for (const auto& [client_id, named] : named_) {
    if (named.flaps(flap_seconds(now))) clients.push_back(named.client);
  }
  return clients;
}

void ReconnectTracker::forget(BytesView client_id) {
  if (const auto found = named_.find(client_id); found != named_.end()) named_.erase(found);
}

}  // namespace naru::broker
