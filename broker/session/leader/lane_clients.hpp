// broker/session/leader/lane_clients.hpp
//
// LaneClients decides about clients: who is connected (one connection for each client id), which
// session they get, when sessions end and wills fire.
//
// A client with a record on its way is busy: what else is said about it waits, so that every
// decision is made on committed state.
//
// Sans-IO. Lives on one shard; not thread-safe. Owned by LaneParts.
// Bounded by: connections, sessions, and limits::waiting_connections of each client.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <variant>

#include "broker/session/leader/lane_context.hpp"
#include "broker/session/leader/presence.hpp"
#include "broker/session/leader/reconnect_tracker.hpp"
#include "broker/session/publish/publisher.hpp"

namespace naru::broker {

class LaneGateways;
struct LaneParts;

using ClientHop =
    std::variant<hop::Attach, hop::Detach, hop::GroupMember, hop::Resume, hop::DetachAgain>;

class LaneClients {
 public:
  LaneClients(LaneContext& context, LaneParts& parts, Publisher& publisher)
      : context_(context), parts_(parts), publisher_(publisher) {}

  void on(hop::Attach& attach);
  void on(hop::Detach& detach);
  void on(hop::DetachAgain& again);
  void on(hop::Present& present);
  void on(hop::Resume& resume);
  // The client has finished a delivery that its queue does not know. Returns true if it was one of
  // an earlier leader, which has now left the window.
  bool finish_orphan(Session& session);
  void update_window(Session& session);  // Call it when the session has new subscriptions.
  // A node cannot be reached any more: whoever is connected there is as good as gone.
  void lose(MemberNumber node);

  const PresenceSet& present_in(LaneId lane) const { return clients_[lane].present; }
  // Returns those whose ids are after `client_id`, by id. It is valid until a client comes or goes.
  std::span<const Presence* const> present_after(LaneId lane, BytesView client_id) const;
  const Presence* find(BytesView client_id) const;  // nullptr: it is not connected.
  // Also finds a device that is present through a gateway.
  const Presence* find_device(BytesView device) const;
  const LaneGateways& gateways() const;
  std::uint64_t next_epoch(LaneState& lane) {
    return std::uint64_t{lane.log().term()} << 40 | ++epochs_;
  }
  // Returns true once for each connection.
  bool begin_resend(BytesView client_id);
  // Takes a place in the connected session's window, until finish_orphan().
  void add_orphan(Session& session);
  void note_command_subscription(BytesView client_id, ConnectionId connection);
  void note_held(BytesView client_id, ConnectionId connection);
  // As whom its publishes count where a subscription says No Local: what the client is now, not
  // the session it published in.
  Route route_of(LaneState& lane, BytesView client_id) const;
  // It has no connection any more.
  void part(LaneState& lane, Session& session);

  bool is_busy(BytesView client_id) const {
    return clients_.of(client_id).busy.contains(client_id);
  }
  bool has_busy_group() const;
  void begin(const Bytes& client_id) { clients_.of(client_id).busy[client_id]; }
  // REQUIRES: is_busy(), or begin() with this.
  void wait(const Bytes& client_id, ClientHop hop) {
    clients_.of(client_id).busy[client_id].push_back(std::move(hop));
  }
  // After a SessionPut or SessionErased of this client is applied, or was not written.
  void committed(LaneState& lane, const Bytes& client_id);
  void failed(LaneState& lane, const Bytes& client_id);
  void retry();

  // Its session expires, or its will is due.
  void due(DueKind kind, LaneState& lane, BytesView client_id);
  // For the API, of a client that is away; `request` is answered when it is on disk. False: it has
  // no session, or is not away.
  bool end_session(BytesView client_id, std::uint64_t request);
  // Disconnects the client and ends its session, without its will and without an event.
  // REQUIRES: is_settled(), and the unit is submitted at once.
  void forget(LaneState& lane, const Bytes& client_id, UnitDraft& unit);
  bool is_settled(BytesView client_id) const {
    return !is_busy(client_id) && !clients_.of(client_id).parting.contains(client_id);
  }
  // How long its session outlives its connection: as long as it has asked for, and as the
  // configuration of now lets it. What groups and our own bridges keep has no such limit.
  std::uint32_t expiry_of(BytesView client_id, const storage::SessionRow& row) const;
  void reload();  // That limit is another one.
  // Records in a replicated lane that its cursors cover all that was sent. The next leader would
  // otherwise treat a whole window as sent, and the QoS 2 messages in it could not expire.
  // REQUIRES: the cursors are submitted, and this leader sends nothing more.
  void note_clean_stop(LaneState& lane);
  // Left by the last run. sent: it says all that it had sent.
  void restart(LaneState& lane, const Bytes& client_id, Client& client, bool sent);

 private:
  template <class Value>
  using ByClient = std::map<Bytes, Value, std::less<>>;
  struct Clients {
    void add(Presence presence);
    void remove(PresenceSet::const_iterator presence);

    PresenceSet present;                            // Changed only by add() and remove().
    mutable std::vector<const Presence*> in_order;  // Empty, or all of `present` by id.
    ByClient<std::deque<ClientHop>>
        busy;                 // Their record is uncommitted, and these hops wait for it.
    ByClient<Leave> leaving;  // Until the disconnect is committed.
    // Taken over on another node. These hops wait for its Detach, which decides about the will.
    ByClient<std::deque<ClientHop>> parting;
    ByClient<hop::Resume> resuming;  // Until the row says again that the client is connected.
  };

  void settle(const Bytes& client_id);
  void go_on(ClientHop& hop);
  void line_up(std::deque<ClientHop>& waiting, hop::Attach& attach);
  void take_over(const Presence& older, const hop::Attach& attach);
  ReconnectTracker::Arrival arrival_of(const hop::Attach& attach) const;
  void attach_now(hop::Attach& attach);
  // Clears hop::spares_session. Returns true if it has answered the request.
  bool stays_beside(hop::Attach& attach);
  bool waits_for_goodbye(hop::Attach& attach);
  void connect_row(storage::SessionRow& row, hop::Attach& attach, std::uint64_t epoch);
  void make_present(hop::Attach& attach, std::uint64_t epoch);
  void finish_resume(LaneState& lane, Client& client, const hop::Resume& resume);
  void detach_now(hop::Detach& detach);
  void hear_goodbye(const hop::Detach& detach);
  void leave(Leave& left);
  void fire_will(LaneState& lane, BytesView client_id, storage::SessionRow& row, UnitDraft& unit);
  StoreMillis grace() const;
  StoreMillis will_due_at(const storage::WillRow& will, bool has_grace) const;
  void put_row(LaneState& lane, const Bytes& client_id, storage::SessionRow row,
               SessionNumber replaced, UnitDraft& unit);
  void erase(LaneState& lane, BytesView client_id, const Client& client, UnitDraft& unit);
  void set_dues(LaneState& lane, BytesView client_id, const storage::SessionRow& row);

  LaneContext& context_;
  LaneParts& parts_;
  Publisher& publisher_;
  LaneLocal<Clients> clients_{context_.leading};
  std::uint64_t epochs_ = 0;
};

}  // namespace naru::broker
