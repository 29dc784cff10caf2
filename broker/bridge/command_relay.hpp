// broker/bridge/command_relay.hpp
//
// CommandRelay makes a bridge to another Naru node a gateway (mqtt/gateway_protocol.hpp). It
// attaches local clients as devices, and passes commands to them.
//
// A command that arrives unasked is only a notice, since it may have spent minutes in a stalled
// link. When a local client is ready, the relay requests the command, which makes the remote broker
// check it anew. Only a prompt answer is handed over. That needs no wall clock and no disk.
// A command with a guard also waits until the remote broker has the backlog of reports. That
// broker trusts only the values since the last gap: a new connection, or any dropped message.
//
//   waiting --a client is ready--> requested --prompt answer--> handed --PUBACK--> reported
//
// No IO. Used on the bridges' thread. Owned by Relay. The arguments must outlive it.
#pragma once

#include <deque>

#include "broker/bridge/backlog_watch.hpp"
#include "broker/bridge/bridge_requests.hpp"
#include "broker/bridge/bridge_settings.hpp"
#include "broker/mqtt/decoder.hpp"

namespace naru::broker {

class CommandRelay {
 public:
  // `output` goes to the remote broker.
  CommandRelay(const BridgeSettings& settings, Bytes& output)
      : settings_(settings), output_(output) {}

  void on_connack(const mqtt::Connack& connack);
  void begin(Instant connected_at, Instant now);  // Both connections are up.
  void end();
  // Tells the remote broker that reports up to now may be missing.
  void report_gap(Instant now);
  Instant last_gap() const { return last_gap_; }
  bool is_active() const { return is_active_; }
  BacklogWatch& backlog() { return backlog_; }

  // Returns true if this message of the remote broker is for the relay.
  bool take(const mqtt::Publish& publish, Instant now);
  // A message of the queue has left for the remote broker.
  void on_sent(BytesView remote_topic, BytesView payload);
  void on_time(Instant now);
  Instant next_deadline() const;

  // Each query needs one on_survey(), and each handover one on_handed().
  std::optional<ClientQuery> take_query(Instant now);
  void on_survey(ClientSurvey survey, Instant now);
  std::vector<CommandHandover> take_handovers() { return std::exchange(handovers_, {}); }
  void on_handed(const Bytes& device, const Bytes& id, bool is_acknowledged, Instant now);
  void on_reply(const Bytes& device, const Bytes& id, Bytes payload, Instant now);

 private:
  struct Command {
    Bytes id, local_topic;
    Instant expires_at;
    std::size_t bytes = 0;
    // Set by a copy with a guard. The command is then requested only without a backlog.
    bool is_guarded = false, may_be_overtaken = false;
    Bytes payload{};  // Of a large command whose turn has come, so that it is not downloaded again.
    int refusals = 0;       // Failed handovers to the present connection of its device.
    Duration round_trip{};  // Of its last request that was answered.

    void learn(const mqtt::Publish& copy, bool is_next);
  };
  struct Request {
    Bytes tag, id;  // Empty if none is in flight.
    Instant sent_at;
    bool was_behind = false;      // Set by a backlog at that time, or a later gap.
    std::uint64_t publishes = 0;  // `publishes_` at that time.
  };
  struct Device {
    std::deque<Command> commands;  // Never empty. In the remote broker's order.
    Request request;
    Instant next_request_at;

    Command* find(BytesView id);
    Command* find_next(bool is_behind);  // Returns null if all must wait.
  };
  // A delivery or a reply. It has QoS 0, so each new connection repeats the recent ones.
  struct Report {
    Bytes topic, payload;
    bool is_reply = false;
    Instant due;
    bool is_sent = false;
  };

  void note(const Bytes& device, Command command, const mqtt::Publish& notice, Instant now);
  void request_next(const Bytes& name, Device& device, Instant now);
  void on_answer(const Bytes& device, BytesView tag, const mqtt::Publish& answer, Instant now);
  void forget(const Bytes& device, BytesView id, Instant now);
  void report(Report next, Instant now);
  void send(BytesView topic, BytesView payload, BytesView property = {}, BytesView value = {});
  bool has_guard_missed_reports(const Request& request, Duration last_round_trip,
                                Instant now) const;

  const BridgeSettings& settings_;
  Bytes& output_;
  Bytes prefix_, own_id_;      // As the remote broker has granted them; own_id_ is empty otherwise.
  bool is_active_ = false;     // Set while it relays for a bridge that has devices or commands.
  bool reports_gaps_ = false;  // Set while it is connected to a broker that understands them.
  Instant connected_at_, last_gap_;
  std::uint64_t drops_ = 0;  // Of the last survey.
  BacklogWatch backlog_;
  std::map<Bytes, Device> devices_;
  std::set<Bytes> handed_;  // The devices whose client has not acknowledged its command yet.
  decltype(ClientSurvey::clients) attached_;
  std::deque<Report> reports_;
  std::vector<CommandHandover> handovers_;
  Instant query_due_ = Instant::never();
  bool is_querying_ = false;
  std::uint64_t requests_ = 0, publishes_ = 0;  // Sent so far.
};

}  // namespace naru::broker
