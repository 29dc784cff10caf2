// test/sim/command_load.hpp
//
// CommandLoad is an operator who sends commands to devices through the calls the HTTP interface
// makes, cancels some, asks again where he got no answer, and reads the ledger; and the devices.
//
// Sans-IO: virtual time, a seed decides. Lives on one thread. Owned by Simulation; the nodes it is
// shown must outlive their use. Bounded by its steps.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "test/sim/sim_device.hpp"

namespace naru::test {

// Mappings and commands of MQTT senders need the newest format, which a fifth of the seeds lack.
inline bool has_mappings(std::uint64_t seed) { return seed % 3 == 1 && seed % 5 != 0; }
// Adds the mapping of the devices plug*, and the grant of the sender.
void turn_mappings_on(SimNodeOptions& options);

class CommandLoad {
 public:
  // The nodes that run, and who has the ledger of a lane; nullptr: nobody who can be asked.
  struct Broker {
    std::vector<SimNode*> nodes;
    std::function<SimNode*(broker::LaneId)> home;
  };
  static Broker only(SimNode* node);  // nullptr: it does not run.

  // rate: how often there is a new command, per step.
  CommandLoad(double rate, SimDevice::Faults faults, bool several_nodes, Rng rng);

  // Adds mapped devices, and lets an MQTT user send some commands. See turn_mappings_on().
  void use_mappings(SimDevice::Faults faults);
  // A failed request may then be committed all the same, and each replica has its own clock.
  void expect_failovers() { seen_.is_replicated = true; }
  // What operator and devices do between two turns of the broker.
  void step(const Broker& broker, Instant now);
  // Behind the turns of a step: what they sent, answered and wrote down.
  void hear(const Broker& broker, Instant now);
  void on_broker_dead(Instant now, const SimNode* node = nullptr);  // Or that one of them.
  void freeze(const SimNode& node);                                 // It stands still.
  void calm();
  // Which devices can take commands and meet no fault any more. After calm().
  void note_waiting(Instant now);
  // Reads the whole ledger once more.
  void read_all(const Broker& broker, Instant now);
  // What operator and devices saw that must not be.
  Violations check() const;
  // What has not come to rest, for people; empty when everything has.
  std::string unsettled() const;

  const CommandHistory& history() const { return history_; }
  const History& seen() const { return seen_; }
  std::size_t sent() const { return commands_.size(); }
  std::size_t succeeded() const;

 private:
  struct Command {
    std::string id;
    std::size_t device = 0;
    std::vector<storage::CommandStep> steps;  // As the ledger showed them last.
    bool promised = false, gone = false;
    bool open = false;  // The operator waits for an answer.
  };
  struct Asked {
    std::size_t command = 0;
    bool cancels = false;
    const SimNode* node = nullptr;
  };

  void add_device(const DeviceManner& manner, SimDevice::Faults faults);
  SimNode* home_of(const Broker& broker, std::size_t which) const;
  void operate(const Broker& broker, Instant now);
  void send(SimNode& home, std::size_t which, Instant now);
  void cancel(SimNode& home, std::size_t which, Instant now);
  void read(const Broker& broker, std::size_t which, Instant now);
  void add(CommandEvent event, const Command& command, Instant now, CommandRecord more = {});

  double rate_;
  Rng rng_;
  History seen_;
  CommandHistory history_;
  std::vector<std::unique_ptr<SimDevice>> devices_;
  std::vector<Command> commands_;
  std::map<std::uint64_t, Asked> asked_;  // By request.
  std::size_t first_open_ = 0;
  std::uint64_t requests_ = 0;
  bool calm_ = false, has_mqtt_sender_ = false;
  std::vector<bool> waiting_;  // By device: it was said that it waits.
};

}  // namespace naru::test
