// test/sim/fleet/firmware.hpp
//
// Firmware is the program of a model device that runs commands, as writing-a-device.md describes
// it. It runs each command once, and answers a repeat with its last reply. Some commands take days,
// and some get no reply. It has no clock and makes no safety check, so it relies on the broker.
//
// A subclass speaks one protocol, and records in the book what the device receives.
#pragma once

#include "test/sim/fleet/command_book.hpp"

namespace naru::test {

class Firmware {
 public:
  Firmware(CommandBook& book, CommandTarget& target, MqttClient& client);
  Firmware(const Firmware&) = delete;
  Firmware& operator=(const Firmware&) = delete;
  virtual ~Firmware() = default;

  virtual void step();
  // Returns true if it is working on a command, or will repeat a refused reply.
  bool has_work() const { return work_ != 0; }

 protected:
  // Records and checks a receipt. Returns null if the backend has sent no such command.
  SentCommand* receive(BytesView id);
  // Starts the command, or repeats its last reply.
  void run(SentCommand& command);
  void reply_at(WallMillis time, SentCommand& command, CommandState state);
  // Returns the id if the topic is one of this device's commands in the device protocol.
  std::optional<BytesView> command_in(BytesView topic) const;
  // Returns nothing if the protocol cannot report this state.
  virtual std::optional<MqttClient::Outgoing> make_reply(const SentCommand& command,
                                                         CommandState state) const;
  static Bytes result_of(const SentCommand& command) { return R"({"of":")" + command.id + "\"}"; }

  CommandBook& book_;
  CommandTarget& target_;
  MqttClient& client_;
  Rng rng_;

 private:
  void reply(SentCommand& command, CommandState state, WallMillis retry_pause = 1'000);

  std::set<Bytes> started_;
  std::size_t work_ = 0;
};

// Each adds its target to the book. The first chooses the protocol by the car's route.
std::unique_ptr<Firmware> make_car_firmware(CommandBook& book, Car& car);
std::unique_ptr<Firmware> make_job_firmware(CommandBook& book, Car& car);
std::unique_ptr<Firmware> make_mapped_firmware(CommandBook& book);

}  // namespace naru::test
