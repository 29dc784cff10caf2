// test/sim/sim_main.cpp
//
// naru_sim runs the broker's cores against model clients from seeds, and lets the checkers judge:
// one node, or with --cluster several.
//
//   naru_sim [--cluster | --replicated | --operator] [--seed N [--verbose]] [--seeds N [--from M]]
//            [--steps N] [--twice] [--long] [--disk-never-full]
//   naru_sim --fleet [--seed N [--verbose]] [--seeds N [--from M]] [--days N] [--minutes N]
//            [--with FEATURE]... [--without FEATURE]...
//   naru_sim --plant NAME [--seeds N]     the broker has a fault on purpose
//   naru_sim --plants                     the names of those there are
//   naru_sim --detect NODES [--seeds N]   milliseconds until all others miss one that has died
//
// Edge: arguments and output. Exit 0: no seed failed; with --plant: one did. A seed that fails does
// so every time.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <map>
#include <sstream>
#include <string>
#include <string_view>

#include "broker/session/context/planted_fault.hpp"
#include "storage/base/log.hpp"
#include "test/sim/cluster_simulation.hpp"
#include "test/sim/fleet/simulate_fleet.hpp"
#include "test/sim/member_sim.hpp"
#include "test/sim/operator_simulation.hpp"

namespace naru::test {
namespace {

struct Plant {
  std::string_view name;
  broker::PlantedFault fault;
  bool cluster = true;  // It takes several nodes.
  bool is_replicated = false;
  bool has_operator = false;
};
using enum broker::PlantedFault;
constexpr auto plants = std::to_array<Plant>({
    {"ack_before_commit", ack_before_commit, false},
    {"forget_dedup", forget_dedup, false},
    {"reuse_packet_id", reuse_packet_id, false},
    {"clear_before_write", clear_before_write, false},
    {"forget_given_back", forget_given_back, false},
    {"lend_twice", lend_twice, false},
    {"ack_spooled_early", ack_spooled_early},
    {"overtake_spooled", overtake_spooled},
    {"forget_under_way", forget_under_way},
    {"ignore_other_nodes", ignore_other_nodes},
    {"skip_barrier", skip_barrier},
    {"keep_older_connection", keep_older_connection},
    {"end_by_name", end_by_name},
    {"keep_lost_clients", keep_lost_clients},
    {"last_heard_wins", last_heard_wins},
    {"forget_clears", forget_clears},
    {"fire_called_off_will", fire_called_off_will},
    {"hide_missed", hide_missed},
    {"forget_lost_lanes", forget_lost_lanes},
    {"reorder_news", reorder_news},
    {"keep_unwanted", keep_unwanted},
    {"publish_unasked", publish_unasked},
    {"ignore_peer_lease", ignore_peer_lease},
    {"drop_requests", drop_requests, true, true},
    {"ack_before_majority", ack_before_majority, true, true},
    {"resend_unmarked", resend_unmarked, true, true},
    {"resend_reversed", resend_reversed, true, true},
    {"forget_arrivals", forget_arrivals, true, true},
    {"serve_before_applied", serve_before_applied, true, true},
    {"skip_snapshot_streams", skip_snapshot_streams, true, true},
    {"replace_by_address", replace_by_address, true, true, true},
    {"remove_unchecked", remove_unchecked, true, true, true},
    {"ignore_cut_link", ignore_cut_link, true, true, true},
    {"lead_without_space", lead_without_space, true, true, true},
    {"trust_own_clock", trust_own_clock, true, true, true},
    {"forget_downtime", forget_downtime, true, true, true},
});

// A fault for --fleet, and the features that it needs, with spaces between them.
struct FleetPlant {
  std::string_view name;
  broker::PlantedFault fault;
  std::string_view with, without = "cluster";
  broker::PlantedBridgeFault in_bridge = broker::PlantedBridgeFault::none;
};
const std::vector<FleetPlant> fleet_plants{
    {"halve_retention", halve_retention, "retention", "cluster size-limit"},
    {"estimate_sizes", estimate_sizes, "retention size-limit"},
    {"spare_late_uploads", spare_late_uploads, "erasure garages"},
    {"keep_erased_state", keep_erased_state, "erasure"},
    {"bridge_ack_unanswered", none, "bridge bad-uplink garages", "cluster pi-queue-limit",
     broker::PlantedBridgeFault::ack_unanswered},
    {"bridge_hide_age", none, "bridge bridged-dates garages", "cluster",
     broker::PlantedBridgeFault::hide_age},
    {"hide_sink_stall", hide_sink_stall, "sink target-outages"},
    {"keep_ended_commands", keep_ended_commands, "commands"},
    {"hold_finished_work", hold_finished_work, ""},
    {"skip_sink_backlog", skip_sink_backlog, "sink target-outages crashes"},
    {"ignore_target_position", ignore_target_position, "sink exactly-once flaky-target"},
    {"skip_writer_fence", skip_writer_fence, "cluster sink exactly-once crashes", ""},
    {"ignore_guard_age", ignore_guard_age, "commands guards"},
    {"ignore_hold", ignore_hold, "commands restore"},
    {"keep_ended_queued", keep_ended_queued, "commands garages"},
    {"copy_without_guard", copy_without_guard, "commands guards gateway"},
    {"job_without_guard", job_without_guard, "commands guards jobs"},
    {"install_unchecked", install_unchecked, "rollouts rollout-guard",
     "cluster bad-firmware restore wrong-clock"},
    {"skip_stages", skip_stages, "rollouts bad-firmware", "cluster restore wrong-clock"},
    {"ignore_late_reply", ignore_late_reply, "commands"},
    {"hide_late_result", hide_late_result, "commands"},
    {"repeat_undelivered", repeat_undelivered, "sleeping-car", "cluster restore wrong-clock"},
    {"command_unheard_device", command_unheard_device, "commands refusals garages",
     "cluster gateway bridge"},
    {"forget_refusals", forget_refusals, "commands guards refusals",
     "cluster gateway bridge garages"},
    {"reuse_lost_offsets", reuse_lost_offsets, "restore"},
    {"trust_slow_clock", trust_slow_clock, "wrong-clock", "cluster commands"},
};

struct Arguments {
  std::uint64_t from = 1;
  std::uint64_t seeds = 300;
  bool twice = false;
  bool cluster = false;
  bool has_operator = false;
  bool is_fleet = false;
  std::uint64_t minutes = 0;  // If it is set, no seed starts after this much real time.
  bool list_plants = false;
  std::size_t detect = 0;  // In a cluster of so many.
  std::string plant;       // Empty: none.
  SimOptions sim;
};

std::set<std::string> words_of(std::string_view text) {
  std::istringstream words{std::string{text}};
  return {std::istream_iterator<std::string>{words}, {}};
}

bool choose_plant(Arguments& arguments) {
  const auto of_fleet = std::ranges::find(fleet_plants, arguments.plant, &FleetPlant::name);
  if (of_fleet != fleet_plants.end()) {
    arguments.is_fleet = true;
    arguments.sim.planted = of_fleet->fault;
    arguments.sim.planted_in_bridge = of_fleet->in_bridge;
    arguments.sim.with = words_of(of_fleet->with);
    arguments.sim.without = words_of(of_fleet->without);
    return true;
  }
  const auto plant = std::ranges::find(plants, arguments.plant, &Plant::name);
  if (plant == plants.end()) return false;
  arguments.sim.planted = plant->fault;
  arguments.cluster = plant->cluster;
  arguments.has_operator = plant->has_operator;
  arguments.sim.is_replicated = plant->is_replicated;
  return true;
}

bool parse(int argc, char** argv, Arguments& arguments) {
  for (int i = 1; i < argc; ++i) {
    const std::string word = argv[i];
    const bool has_value = i + 1 < argc;
    const auto number = [&] { return std::strtoull(argv[++i], nullptr, 10); };
    if (word == "--twice") {
      arguments.twice = true;
    } else if (word == "--cluster") {
      arguments.cluster = true;
    } else if (word == "--replicated") {
      arguments.cluster = arguments.sim.is_replicated = true;
    } else if (word == "--operator") {
      arguments.has_operator = arguments.sim.is_replicated = true;
    } else if (word == "--verbose") {
      arguments.sim.verbose = true;
    } else if (word == "--disk-never-full") {
      arguments.sim.disk_may_fill = false;
    } else if (word == "--long") {
      arguments.seeds = 5'000;
    } else if (word == "--seed" && has_value) {
      arguments.from = number();
      arguments.seeds = 1;
    } else if (word == "--seeds" && has_value) {
      arguments.seeds = number();
    } else if (word == "--from" && has_value) {
      arguments.from = number();
    } else if (word == "--steps" && has_value) {
      arguments.sim.steps = number();
    } else if (word == "--plant" && has_value) {
      arguments.plant = argv[++i];
      if (!choose_plant(arguments)) return false;
    } else if (word == "--fleet") {
      arguments.is_fleet = true;
    } else if (word == "--days" && has_value) {
      arguments.sim.days = number();
    } else if (word == "--minutes" && has_value) {
      arguments.minutes = number();
    } else if (word == "--with" && has_value) {
      arguments.sim.with.insert(argv[++i]);
    } else if (word == "--without" && has_value) {
      arguments.sim.without.insert(argv[++i]);
    } else if (word == "--detect" && has_value) {
      arguments.detect = std::max<std::size_t>(2, number());
    } else if (word == "--plants") {
      arguments.list_plants = true;
    } else {
      return false;
    }
  }
  return true;
}

class Series {
 public:
  explicit Series(const Arguments& arguments) : arguments_(arguments) {}

  int run() {
    const Instant begin = SystemClock{}.now();
    const std::chrono::minutes limit{arguments_.minutes};
    for (std::uint64_t i = 0; i < arguments_.seeds; ++i) {
      run_seed(arguments_.from + i);
      if (!arguments_.plant.empty() && !failed_.empty()) return judge_plant();
      if (arguments_.minutes != 0 && SystemClock{}.now() - begin >= limit) break;
    }
    if (!arguments_.plant.empty()) return judge_plant();
    const Duration took = SystemClock{}.now() - begin;
    arguments_.is_fleet ? print_fleet_totals(took) : print_totals(took);
    for (const std::uint64_t seed : failed_) {
      std::printf("failed: --seed %llu\n", static_cast<unsigned long long>(seed));
    }
    std::printf("%zu passed, %zu failed\n", done_ - failed_.size(), failed_.size());
    return failed_.empty() ? 0 : 1;
  }

 private:
  void print_fleet_totals(Duration took) {
    for (const auto& [what, number] : total_.counts)
      std::printf("%12llu %s\n", static_cast<unsigned long long>(number), what.c_str());
    const double seconds = std::chrono::duration<double>(took).count();
    std::printf("%zu steps in %.0f s; %.1f days a second\n", total_.steps, seconds,
                static_cast<double>(total_.counts["days"]) / seconds);
  }

  void print_totals(Duration took) const {
    std::printf(
        "%zu steps, %zu messages sent, %zu acknowledged, %zu unknown, %zu received,\n"
        "%zu repeated; %zu crashes, %zu power losses, %zu full disks, %zu hop resets,\n"
        "%zu journal entries dropped; %zu commands, %zu of them succeeded;\n"
        "%zu messages to members of groups; %lld s\n",
        total_.steps, total_.summary.sent, total_.summary.acked, total_.summary.unknown,
        total_.summary.received, total_.summary.duplicates, total_.crashes, total_.power_losses,
        total_.full_disks, total_.hop_resets, total_.journal_drops, total_.commands,
        total_.commands_succeeded, total_.shared, static_cast<long long>(took / Seconds{1}));
    if (const SimResult::Replication& all = total_.replication; arguments_.sim.is_replicated) {
      std::printf(
          "%zu leader changes, %zu upgrades, %zu wipes, %zu restores, %zu joins, %zu drains,\n"
          "%zu disk stalls, %zu slow disks, %zu clock jumps\n",
          all.leader_changes, all.upgrades, all.wipes, all.restores, all.joins, all.drains,
          all.disk_stalls, all.slow_disks, all.clock_jumps);
    }
  }

  SimResult run_once(const SimOptions& options) const {
    if (arguments_.is_fleet) return simulate_fleet(options);
    if (arguments_.has_operator) return OperatorSimulation{options}.run();
    return arguments_.cluster ? ClusterSimulation{options}.run() : Simulation{options}.run();
  }

  void run_seed(std::uint64_t seed) {
    SimOptions options = arguments_.sim;
    options.seed = seed;
    SimResult result = run_once(options);
    if (arguments_.twice) {
      options.verbose = false;
      if (run_once(options).hash != result.hash) {
        result.failures.push_back("the second run of this seed was a different one");
      }
    }
    if (!result.failures.empty()) {
      failed_.push_back(seed);
      std::printf("seed %llu failed:\n", static_cast<unsigned long long>(seed));
      for (const std::string& why : result.failures) std::printf("  %s\n", why.c_str());
    }
    add(result);
    if (++done_ % 50 == 0) std::printf("%zu seeds, %zu failed\n", done_, failed_.size());
    std::fflush(stdout);
  }

  int judge_plant() const {
    std::printf("planted fault '%s' was %s after %zu seeds\n", arguments_.plant.c_str(),
                failed_.empty() ? "NOT found" : "found", done_);
    return failed_.empty() ? 1 : 0;
  }

  void add(const SimResult& result) {
    total_.steps += result.steps;
    for (const auto& [what, number] : result.counts) total_.counts[what] += number;
    total_.crashes += result.crashes;
    total_.power_losses += result.power_losses;
    total_.full_disks += result.full_disks;
    total_.hop_resets += result.hop_resets;
    total_.journal_drops += result.journal_drops;
    total_.commands += result.commands;
    total_.commands_succeeded += result.commands_succeeded;
    total_.shared += result.shared;
    using Counts = SimResult::Replication;
    for (const auto count : {&Counts::leader_changes, &Counts::upgrades, &Counts::wipes,
                             &Counts::restores, &Counts::joins, &Counts::drains,
                             &Counts::disk_stalls, &Counts::slow_disks, &Counts::clock_jumps}) {
      total_.replication.*count += result.replication.*count;
    }
    total_.summary.sent += result.summary.sent;
    total_.summary.acked += result.summary.acked;
    total_.summary.unknown += result.summary.unknown;
    total_.summary.received += result.summary.received;
    total_.summary.duplicates += result.summary.duplicates;
  }

  Arguments arguments_;
  SimResult total_;
  std::vector<std::uint64_t> failed_;
  std::size_t done_ = 0;
};

// Once with links that break, as where a process ends; once with nothing but silence.
void print_detection(const Arguments& arguments) {
  std::string reset = "reset\t", silent = "silent\t";
  for (std::uint64_t seed = arguments.from; seed < arguments.from + arguments.seeds; ++seed) {
    MemberSim sim{seed};
    for (std::size_t i = 0; i < arguments.detect; ++i) sim.add();
    for (std::string* const times : {&reset, &silent}) {
      sim.run_until_agreed(Seconds{60});
      sim.run(Seconds{5} + Millis{sim.rng().below(1'000)});
      sim.kill(1);
      if (times == &reset) sim.reset_links(1);
      const auto took = std::chrono::duration_cast<Millis>(sim.run_until_missed(1, Seconds{60}));
      times->append(std::to_string(took.count())).push_back(' ');
      sim.start(1);
    }
  }
  std::printf("%s\n%s\n", reset.c_str(), silent.c_str());
}

}  // namespace
}  // namespace naru::test

int main(int argc, char** argv) {
  naru::test::Arguments arguments;
  if (!naru::test::parse(argc, argv, arguments)) {
    std::fprintf(stderr,
                 "usage: %s [--cluster | --replicated | --operator | --fleet]\n"
                 "       [--seed N [--verbose]] [--seeds N [--from M]] [--minutes N] [--twice]\n"
                 "       [--steps N] [--long] [--disk-never-full]\n"
                 "       [--days N] [--with FEATURE]... [--without FEATURE]...\n"
                 "       [--plant NAME] [--plants] [--detect NODES]\n",
                 argv[0]);
    return 2;
  }
  if (arguments.list_plants) {
    for (const auto& plant : naru::test::plants) std::printf("%s\n", plant.name.data());
    for (const auto& plant : naru::test::fleet_plants) std::printf("%s\n", plant.name.data());
    return 0;
  }
  if (!arguments.sim.verbose) naru::set_log_level(naru::Severity::off);
  if (arguments.detect != 0) return naru::test::print_detection(arguments), 0;
  return naru::test::Series{arguments}.run();
}
