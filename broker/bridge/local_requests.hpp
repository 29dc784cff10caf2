// broker/bridge/local_requests.hpp
//
// LocalRequests passes what a BridgeCore asks of its own broker besides MQTT to that broker, and
// returns each answer to the core. Call pass() after every input to the core.
//
// No IO. Used on the core's thread. The core and the broker must outlive it, and it must outlive
// the answers that `resume` still runs.
#pragma once

#include <functional>

#include "broker/bridge/bridge_core.hpp"

namespace naru::broker {

// The broker that a bridge belongs to. Each callback is called later, on any thread.
class LocalBroker {
 public:
  virtual ~LocalBroker() = default;
  virtual Instant now() const = 0;
  // Reads the position of the queue of that client's session.
  virtual void look_at_queue(const Bytes& client_id, std::function<void(QueuePlace)> then) = 0;
  virtual void store_dead_letter(const Bytes& client_id, Undeliverable letter,
                                 std::function<void(bool is_stored)> then) = 0;
  virtual void survey_clients(ClientQuery query, std::function<void(ClientSurvey)> then) = 0;
  virtual void hand_over(CommandHandover command, std::function<void(bool is_acknowledged)> then,
                         std::function<void(Bytes payload)> on_reply) = 0;
};

class LocalRequests {
 public:
  // Called on the broker's threads. It must run the step later, on the core's thread.
  using Resume = std::function<void(std::function<void()> step)>;

  LocalRequests(BridgeCore& core, LocalBroker& broker, Resume resume)
      : core_(core), broker_(broker), resume_(std::move(resume)) {}

  void pass();

 private:
  // Returns a callback for the broker, which has `step` run with its result on the core's thread.
  template <class Step>
  auto on_own_thread(const Step& step);
  void pass_dead_letters();
  void pass_commands();
  void look_at_queue();

  BridgeCore& core_;
  LocalBroker& broker_;
  const Resume resume_;
  bool is_looking_ = false;  // Set until the broker has answered look_at_queue().
};

}  // namespace naru::broker
