// test/sim/fleet/world.hpp
//
// World is one run of a small fleet and its broker, for weeks, from one seed. The seed chooses a
// single node or three replicated ones, and its features and faults; see parts.cpp. At the end the
// faults stop, everything must come to rest, and each part checks its promise.
//
// There are two times. now() is the monotonic clock, which passes in steps of milliseconds while
// anything is busy. wall() is the true date. While nothing is busy, wall() and the nodes' store
// time jump to the next event and now() does not, so links and leases stay as they are.
#pragma once

#include <set>
#include <sstream>

#include "test/sim/fleet/car.hpp"
#include "test/sim/fleet/part.hpp"
#include "test/sim/peer_network.hpp"
#include "test/sim/simulation.hpp"

namespace naru::test {

inline constexpr BytesView telemetry_stream = "telemetry";

// What has happened to the data, as the checkers of all parts need to know it.
struct DataEvents {
  // It covers the records that were received in [from, to], and later ones with a value that was
  // measured then, whenever they arrive. The operator repeats the request until it is confirmed.
  struct Erasure {
    const Car* car = nullptr;
    WallMillis from = 0, to = no_event;
    WallMillis asked_at = 0, ended_at = no_event;  // The first request, and the answer 200.
    bool is_confirmed = false;                     // Until then, it may have erased any part.
    bool has_wrong_clock = false;  // Set if the broker can take a later report for an earlier one.

    // An erasure of the whole car also ends its session and cancels its open commands.
    bool is_whole() const { return from == 0 && to == no_event; }
    // Returns false if a record of this report must survive. The broker has received the report at
    // some time from its first attempt to `stored_by`.
    bool may_cover(const Report& report, WallMillis stored_by = no_event) const {
      const bool is_earlier = std::min(report.first_sent_at, report.measured_at) <= ended_at;
      return report.attempts != 0 && (is_earlier || has_wrong_clock) && report.measured_at <= to &&
             (report.measured_at >= from || (report.first_sent_at <= to && stored_by >= from));
    }
  };
  // What was acknowledged between the two times is gone.
  struct Restore {
    WallMillis backup_at = 0, restored_at = 0;
  };

  // Returns true if an erasure may have removed a record of this report.
  bool may_be_erased(const Car& car, std::size_t serial, WallMillis stored_by = no_event) const {
    return std::ranges::any_of(erasures, [&](const Erasure& each) {
      return each.car == &car && each.may_cover(car.reports()[serial], stored_by);
    });
  }

  std::vector<Erasure> erasures;
  std::vector<Restore> restores;
  // By car behind a bridge and by serial: the bridge's attempts, and the answer of the fleet's
  // broker. A report that the Pi has acknowledged and then dropped keeps Answer::none.
  std::map<Bytes, std::vector<Report>> bridged;
  std::vector<std::pair<const Car*, std::size_t>> bridge_sends;  // Each attempt, with its serial.
  std::set<std::pair<Bytes, std::size_t>> bridge_refusals;       // By the car's id.

  // Returns a report as the fleet's broker has received and answered it. Checkers of that broker
  // must use this, because a bridged car's own Report has the earlier answer of its Pi.
  Report at_broker(const Car& car, std::size_t serial) const {
    const auto found = bridged.find(car.id);
    const Report& own = car.reports()[serial];
    if (found == bridged.end()) return own;
    if (serial < found->second.size()) return found->second[serial];
    return {.measured_at = own.measured_at, .speed = own.speed};
  }
  // Returns the time after which the fleet's broker receives no copy of the report, or no_event if
  // that is not known. A Pi that has stored a report twice can send the second copy much later.
  WallMillis stored_by(const Car& car, std::size_t serial) const {
    const WallMillis answered_at = at_broker(car, serial).answered_at;
    const bool has_copy = bridged.contains(car.id) && car.reports()[serial].attempts > 1;
    return answered_at == 0 || has_copy ? no_event : answered_at;
  }
};

// The answer to a request. Its status is 0 if the node stopped, or could not be reached.
struct Reply {
  unsigned status = 0;
  Bytes body;
};

class World {
 public:
  explicit World(SimOptions options);
  ~World();
  SimResult run();

  // ---- the seed's choices. Each depends only on the seed and the name.
  // Returns true if this run has the feature or fault. `naru_sim --with` and `--without` decide it.
  bool chooses(const std::string& name, double chance);
  bool has(const std::string& name) const { return chosen_.contains(name); }
  Rng rng_for(std::string_view name) const;
  // Returns true if a car's state takes the time that its report states, and not the arrival.
  bool uses_report_time() const { return !has("untimed-cars") && !has("time-null"); }

  // ---- time
  Instant now() const { return now_; }
  WallMillis wall() const;
  Millis length() const { return length_; }  // Of the time with faults.
  bool is_calm() const { return is_calm_; }
  bool has_skipped() const { return has_skipped_; }  // Just before this step.
  // True in one step of each second, and after a skip: a node's housekeeper has a round.
  bool is_round() const { return is_round_; }
  // True once a cluster has been busy for a minute. It can stay so for as long as it lacks a member
  // or a sink's target, and days would take too many steps. So those outages end then.
  bool ends_outages() const;
  // For Part::check(). Each returns false if the run has failed.
  bool run_for(Millis time);
  bool run_until(const std::function<bool()>& is_done, Millis limit);

  // ---- machines and devices
  const std::vector<Server*>& servers() const { return servers_; }  // Of the fleet's broker.
  const std::vector<std::unique_ptr<Server>>& machines() const { return machines_; }  // All.
  bool is_cluster() const { return servers_.size() > 1; }
  Server& any_server(Rng& rng) const { return *servers_[rng.below(servers_.size())]; }
  Server& server_of(broker::MemberNumber member) const { return *servers_[member - 1u]; }
  Server& add_edge(const std::string& name);               // A single node without rules.
  PeerNetwork* network() const { return network_.get(); }  // Null for a single node.
  const std::vector<std::unique_ptr<Car>>& cars() const { return cars_; }
  Car* find_car(BytesView id) const;
  Car& add_car();
  MqttClient& add_client(MqttClient::Options options);
  const std::vector<std::unique_ptr<MqttClient>>& clients() const { return clients_; }
  const std::vector<std::unique_ptr<Part>>& parts() const { return parts_; }
  WireQuality wire_quality() const { return wire_quality_; }  // Of the cars' network.
  LinkId new_link() { return ++last_link_; }

  // Sends a request to a server's API, by default to any of the fleet's broker. `done` is called
  // once, in a later step.
  void call(Bytes method, Bytes target, Bytes body, std::function<void(const Reply&)> done,
            Server* server = nullptr);

  // ---- findings
  void note_sighting(const Sighting& sighting);
  void note_harm(Server& server, const std::string& what);
  void fail(const std::string& why);
  void count(const std::string& what, std::uint64_t number = 1) { result_.counts[what] += number; }
  // Prints a line under --verbose.
  template <class... Words>
  void trace(const Words&... words) const {
    if (!options_.verbose) return;
    std::ostringstream line;
    (line << ... << words);
    print(line.str());
  }
  std::string time_text(WallMillis time) const;  // Such as "day 3 14:05:09.120".
  const SimOptions& options() const { return options_; }

  // A report can arrive behind newer ones if its first copy is lost: a full queue on a Pi drops it
  // and the car resends it, or the centre refuses it and the bridge resends it (bridges.md).
  bool may_lose_first_copy(const Car& car, std::size_t serial) const {
    if (events.bridge_refusals.contains({car.id, serial})) return true;
    return has("pi-queue-limit") && events.bridged.contains(car.id) &&
           car.reports()[serial].attempts > 1;
  }

  DataEvents events;

 private:
  void add_servers();
  void configure(Server& server);
  void step();
  void pass_time(WallMillis limit);
  std::string who_is_busy() const;
  WallMillis next_event() const;
  std::string unsettled() const;
  void settle();
  void print(const std::string& line) const;

  const SimOptions options_;
  Rng rng_;
  std::set<std::string> chosen_;
  Millis length_{}, skipped_{};
  CarHabits habits_;
  WireQuality wire_quality_;
  Instant now_, busy_since_, next_round_;
  unsigned idle_steps_ = 0;
  bool is_calm_ = false, has_skipped_ = false, is_round_ = false;
  LinkId last_link_ = 0;
  SimResult result_;
  std::vector<std::function<void()>> next_step_;
  // Each of these refers to those before it.
  std::vector<std::unique_ptr<Server>> machines_;
  std::vector<Server*> servers_;
  std::unique_ptr<PeerNetwork> network_;
  std::vector<std::unique_ptr<MqttClient>> clients_;
  std::vector<std::unique_ptr<Car>> cars_;
  std::vector<std::unique_ptr<Part>> parts_;
};

// Returns the parts that the world's seed chooses.
std::vector<std::unique_ptr<Part>> make_parts(World& world);

}  // namespace naru::test
