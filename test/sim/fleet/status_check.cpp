// test/sim/fleet/status_check.cpp
//
// The status is not green while data is being lost or refused, and turns green after the faults.
#include "test/sim/fleet/parts.hpp"

namespace naru::test {
namespace {

// A refusal takes time to reach its client, and a cluster needs some to notice a silent member.
constexpr Seconds status_tolerance{15};

class StatusCheck final : public Part {
 public:
  explicit StatusCheck(World& world) : world_(world) {}

  void on_stop(Server& server) override { note_red(server); }

  void on_harm(Server& server, const std::string& what) override {
    world_.count("harms");
    Watch& watch = watches_[server.name];
    if (watch.red_at && world_.now() - *watch.red_at <= status_tolerance) return;
    if (watch.harm.empty()) watch = {{}, what, world_.now()};
  }

  void step() override {
    // A disk can be full for less than a round.
    const bool looks = std::ranges::any_of(world_.machines(), &Server::is_disk_full);
    for (const auto& server : world_.machines()) {
      Watch& watch = watches_[server->name];
      const bool is_due =
          looks || !watch.harm.empty() || (world_.is_round() && !world_.has_skipped());
      if (!is_due) continue;
      if (server->node() == nullptr || !server->facts().problems.empty()) note_red(*server);
      if (!watch.harm.empty() && world_.now() - watch.harm_at > status_tolerance)
        world_.fail("the status of " + server->name + " is green, although " + watch.harm);
    }
  }

  bool is_busy() const override {
    return std::ranges::any_of(watches_,
                               [](const auto& each) { return !each.second.harm.empty(); });
  }

  std::string unsettled() const override {
    std::string problems;
    for (const auto& server : world_.machines()) {
      if (server->node() == nullptr) return " " + server->name + " is down";
      for (const std::string& each : server->facts().problems)
        problems += " " + server->name + " is not green: " + each;
    }
    return problems;
  }

 private:
  struct Watch {
    std::optional<Instant> red_at;
    std::string harm;  // Set until the status has shown a problem.
    Instant harm_at;
  };

  void note_red(const Server& server) { watches_[server.name] = {world_.now(), {}, {}}; }

  World& world_;
  std::map<std::string, Watch> watches_;  // By server.
};

}  // namespace

std::unique_ptr<Part> make_status_check(World& world) {
  return std::make_unique<StatusCheck>(world);
}

}  // namespace naru::test
