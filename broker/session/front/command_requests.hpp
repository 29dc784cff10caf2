// broker/session/front/command_requests.hpp
//
// CommandRequests takes the publishes that ask for a command, and acknowledges or refuses each. The
// states of a stored command come from its lane; see session/leader/sender_reports.hpp.
//
// A connection has one request at a time, and is not read meanwhile. Its commands therefore keep
// their order. The requests that follow a paused one without a break may have waited as long, which
// counts as their age: a pause must not make a command run later than its sender allowed.
//
// No IO. Used on one shard's thread and owned by Front.
#pragma once

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "broker/session/context/published_command.hpp"
#include "broker/session/front/authorizer.hpp"
#include "broker/session/front/read_gate.hpp"
#include "broker/session/publish/publisher.hpp"

namespace naru::broker {

class CommandRequests {
 public:
  CommandRequests(FrontContext& context, Disconnector& disconnector, ReadGate& read_gate,
                  Authorizer& authorizer, Publisher& publisher)
      : context_(context),
        disconnector_(disconnector),
        read_gate_(read_gate),
        authorizer_(authorizer),
        publisher_(publisher) {}

  // Returns false if the packet was deferred and must be offered again.
  bool on_publish(Connection& c, const mqtt::Publish& publish, bool is_delayed, LiveSink& live);
  // Returns true if the PUBREL belongs to a request, and is answered.
  bool on_pubrel(Connection& c, mqtt::PacketId id) {
    return !unreleased_.empty() && complete(c, id);
  }
  void release(const Connection& c) {
    unreleased_.erase(c.id);
    senders_.erase(c.id);
  }

  // Each request needs one on_answer().
  std::vector<PublishedCommand> take_requests() { return std::exchange(requests_, {}); }
  void on_answer(const PublishedCommand& request, const CommandAnswer& answer, LiveSink& live);

 private:
  struct Sender {
    std::shared_ptr<void> open = std::make_shared<bool>();  // See PublishedCommand.
    Duration lateness{};  // Grows with each pause, and shrinks with the time of other requests.
    Instant answered_at;
  };

  // Returns why the client must not use the topic for results, or an empty string.
  Bytes check_response_topic(const Connection& c, BytesView topic);
  // Returns a refusal if the publish is no request that the API has to decide.
  std::optional<CommandAnswer> screen(const Connection& c, const mqtt::Publish& publish,
                                      const PublishedCommand& request, bool is_delayed) const;
  void publish_refusal(const PublishedCommand& request, const CommandAnswer& answer,
                       LiveSink& live);
  void acknowledge(Connection& c, const PublishedCommand& request, const CommandAnswer& answer);
  bool complete(Connection& c, mqtt::PacketId id);

  FrontContext& context_;
  Disconnector& disconnector_;
  ReadGate& read_gate_;
  Authorizer& authorizer_;
  Publisher& publisher_;
  std::vector<PublishedCommand> requests_;  // Until the end of this event loop iteration.
  std::map<ConnectionId, Sender> senders_;
  std::map<ConnectionId, std::set<mqtt::PacketId>> unreleased_;  // Of QoS 2. No set is empty.
};

}  // namespace naru::broker
