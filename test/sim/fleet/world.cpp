// test/sim/fleet/world.cpp
#include "test/sim/fleet/world.hpp"

#include <cstdio>

#include "broker/calls/call.hpp"
#include "storage/base/crc32c.hpp"
#include "test/sim/fleet/simulate_fleet.hpp"

namespace naru::test {
namespace {

// A node's output takes some steps to show in a client or a peer, so one idle step proves nothing.
constexpr unsigned idle_steps_of_node = 3, idle_steps_of_cluster = 12;
constexpr Millis after_skip{60};  // Longer than the time between two sweeps of a shard.
constexpr Seconds busy_outage_max{60}, busy_max{1'800};
constexpr Millis settle_max{70 * day_ms};  // A firmware command can stay open for 60 days.
constexpr std::size_t failures_max = 5;

}  // namespace

World::~World() {
  parts_.clear();  // They can hold coroutines and wires of a node.
}

WallMillis World::wall() const {
  return SimNode::wall_now(now_) + static_cast<WallMillis>(skipped_.count());
}

Car* World::find_car(BytesView id) const {
  const auto found = std::ranges::find_if(cars_, [id](const auto& car) { return car->id == id; });
  return found == cars_.end() ? nullptr : found->get();
}

void World::call(Bytes method, Bytes target, Bytes body, std::function<void(const Reply&)> done,
                 Server* server) {
  if (server == nullptr) server = &any_server(rng_);
  const std::string label = options_.verbose ? server->name + ' ' + method + ' ' + target : "";
  trace(label, ' ', body);
  auto respond = [this, label, done = std::move(done)](auto response) {
    const Reply reply = response ? Reply{response->status, std::move(response->body)} : Reply{};
    trace(label, " -> ", reply.status, ' ', reply.body.substr(0, 400));
    next_step_.emplace_back([done, reply] { done(reply); });
  };
  count("requests");
  if (server->node() == nullptr) return respond(std::optional<broker::HttpResponse>{});
  server->api().request(broker::make_request(std::move(method), std::move(target), std::move(body)),
                        std::move(respond));
}

// ---- findings ----------------------------------------------------------------------------------

void World::note_sighting(const Sighting& sighting) {
  for (const auto& part : parts_) part->on_sighting(sighting);
}

void World::note_harm(Server& server, const std::string& what) {
  for (const auto& part : parts_) part->on_harm(server, what);
}

void World::fail(const std::string& why) {
  trace("FAILED: ", why);
  if (result_.failures.size() < failures_max)
    result_.failures.push_back(time_text(wall()) + ": " + why);
}

std::string World::time_text(WallMillis time) const {
  const auto passed = static_cast<unsigned long long>(time - SimNode::wall_now({}));
  std::array<char, 48> text{};
  std::snprintf(text.data(), text.size(), "day %llu %02llu:%02llu:%02llu.%03llu", passed / day_ms,
                passed / hour_ms % 24, passed / minute_ms % 60, passed / 1'000 % 60,
                passed % 1'000);
  return text.data();
}

void World::print(const std::string& line) const {
  std::printf("%s %s\n", time_text(wall()).c_str(), line.c_str());
}

// ---- time --------------------------------------------------------------------------------------

std::string World::who_is_busy() const {
  if (!next_step_.empty()) return "a reply";
  for (const auto& server : machines_) {
    if (server->is_busy()) return server->name;
  }
  for (const auto& client : clients_) {
    if (client->is_busy()) return client->options.id;
  }
  for (std::size_t number = 0; number < parts_.size(); ++number) {
    if (parts_[number]->is_busy()) return "part " + std::to_string(number);
  }
  return {};
}

WallMillis World::next_event() const {
  WallMillis next = no_event;
  const auto include = [&next](const auto& all) {
    for (const auto& each : all) next = std::min(next, each->next_event());
  };
  include(machines_);
  include(clients_);
  include(cars_);
  include(parts_);
  return next;
}

void World::pass_time(WallMillis limit) {
  const std::string busy = who_is_busy();
  idle_steps_ = busy.empty() ? idle_steps_ + 1 : 0;
  has_skipped_ = idle_steps_ >= (is_cluster() ? idle_steps_of_cluster : idle_steps_of_node);
  if (has_skipped_) {
    busy_since_ = now_ = now_ + after_skip;
    const Millis time{std::max(std::min(next_event(), limit), wall()) - wall()};
    skipped_ += time;
    for (const auto& server : machines_) server->skip(time);
    idle_steps_ = 0;
  } else {
    // The longer something has been busy, the more likely it waits for a timeout.
    const Duration longest =
        std::clamp<Duration>((now_ - busy_since_) / 20, Millis{10}, Millis{80});
    const auto micros = rng_.below(static_cast<std::uint64_t>(longest.count()));
    now_ = now_ + Duration{static_cast<std::int64_t>(1 + micros)};
    if (now_ - busy_since_ > busy_max && !busy.empty()) fail(busy + " never comes to rest");
  }
  is_round_ = has_skipped_ || now_ >= next_round_;
  if (is_round_) next_round_ = now_ + Seconds{1};
  // A node retries its refused writes at each sweep, and a long step has a sweep in it. So a single
  // node can stay busy for as long as its disk is full, which can be hours.
  if (!is_cluster() && now_ - busy_since_ >= busy_outage_max) {
    std::ranges::for_each(servers_, &Server::make_room);
  }
  if (!ends_outages()) return;
  trace(busy, " is still busy");
  std::ranges::for_each(servers_, &Server::end_faults);
}

bool World::ends_outages() const {
  return is_cluster() && is_round_ && now_ - busy_since_ >= busy_outage_max;
}

void World::step() {
  ++result_.steps;
  if (network_) {
    PeerNetwork::Nodes nodes;
    for (const Server* const server : servers_) nodes.push_back(server->node());
    network_->step(nodes, now_);
  }
  for (const auto& server : machines_) server->step();
  for (const auto& work : std::exchange(next_step_, {})) work();
  for (const auto& car : cars_) car->step();
  for (const auto& part : parts_) part->step();
  for (const auto& client : clients_) client->step();
}

bool World::run_until(const std::function<bool()>& is_done, Millis limit) {
  const WallMillis end = wall() + static_cast<WallMillis>(limit.count());
  while (result_.failures.empty() && wall() < end && !is_done()) {
    pass_time(end);
    step();
  }
  return result_.failures.empty();
}

bool World::run_for(Millis time) {
  return run_until([] { return false; }, time);
}

// ---- the end -----------------------------------------------------------------------------------

std::string World::unsettled() const {
  std::string who = who_is_busy();
  for (const auto& client : clients_) {
    if (client->has_unanswered()) who += " " + client->options.id;
  }
  for (const auto& part : parts_) who += part->unsettled();
  return who;
}

// The cars go on for a day, so that commands which wait for a fresh report can end.
void World::settle() {
  trace("the faults end");
  is_calm_ = true;
  if (network_) network_->calm();
  for (const auto& server : machines_) server->end_faults();
  for (const auto& part : parts_) part->calm();
  if (!run_for(Millis{day_ms})) return;
  for (const auto& car : cars_) car->retire();
  step();
  if (!run_until([this] { return unsettled().empty(); }, settle_max)) return;
  if (const std::string who = unsettled(); !who.empty()) fail("no rest: " + who);
}

SimResult World::run() {
  std::string features = "features:";
  for (const std::string& name : chosen_) features += " " + name;
  trace(features);
  step();
  if (run_for(length_)) settle();
  count("days", static_cast<std::uint64_t>(length_.count()) / day_ms);
  for (const auto& part : parts_) {
    if (result_.failures.empty()) part->check();
  }
  if (network_) {
    for (const std::string& why : network_->violations()) fail(why);
  }
  if (!result_.failures.empty()) result_.failures.push_back(features);
  std::string summary = std::to_string(wall()) + ' ' + std::to_string(result_.steps);
  for (const auto& [what, number] : result_.counts) summary += ' ' + std::to_string(number);
  result_.hash = crc32c(summary);
  return result_;
}

SimResult simulate_fleet(const SimOptions& options) { return World{options}.run(); }

}  // namespace naru::test
