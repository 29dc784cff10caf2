// broker/session/leader/lane_resumes.cpp
//
// How LaneClients takes over a connection that an earlier leader accepted. The committed cursor can
// be behind what the client has, so the front reports where the deliveries stand. Nothing is sent
// twice on one connection, as MQTT 5 requires.
#include <utility>
#include <vector>

#include "broker/session/leader/lane_clients.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {
namespace {

using Stage = hop::OpenDelivery::Stage;

constexpr std::uint8_t resume_refused = 0x89;
constexpr BytesView session_changed = "the session has changed during a failover; reconnect";

bool knows_deliveries(const Client& client, const hop::Resume& resume) {
  return resume.written_through <= (client.session ? client.session->queue.last() : 0);
}

}  // namespace

void LaneClients::on(hop::Resume& resume) {
  const Bytes client_id = resume.as.client_id;
  const ConnectionId connection = resume.as.connection;
  if (is_busy(client_id)) return wait(client_id, std::move(resume));
  LaneState& lane = context_.led(cluster::lane_of(client_id));
  Client* const client = lane.find_client(client_id);
  if (client != nullptr && client->row.epoch != resume.epoch) {
    return context_.to_front(connection, hop::Evict{connection, taken_over});
  }
  const Presence* const present = find(client_id);
  Clients& clients = clients_.of(client_id);
  if (client == nullptr || client->row.will.has_value() != resume.has_will ||
      (present != nullptr && present->connection != connection) ||
      clients.parting.contains(client_id) || !knows_deliveries(*client, resume)) {
    return context_.to_front(connection,
                             hop::Evict{connection, resume_refused, Bytes{session_changed}});
  }
  if (client->session) part(lane, *client->session);
  storage::SessionRow row = client->row;
  row.connected = true;
  row.changed_at = context_.store_now;
  row.changed_wall = context_.wall;
  row.reason = 0;
  row.will_due_at = 0;
  make_present(resume.as, row.epoch);
  // A persistent session asks when its row is committed.
  if (!client->session) context_.notify(&DeviceEvents::on_resumed, client_id);
  clients.resuming[client_id] = std::move(resume);
  UnitDraft unit{context_.units};
  put_row(lane, client_id, std::move(row), 0, unit);
  begin(client_id);
  unit.submit(true);
}

// This leader has stored the connection as lost with its node, unless the first Detach was
// committed.
void LaneClients::on(hop::DetachAgain& again) {
  const Bytes client_id = again.detach.client_id;
  if (is_busy(client_id)) return wait(client_id, std::move(again));
  if (find(client_id) == nullptr) context_.notify(&DeviceEvents::on_disconnected, again.detach);
  const Client* const client = context_.led(cluster::lane_of(client_id)).find_client(client_id);
  if (client == nullptr || find(client_id) != nullptr || client->row.reason != node_stopped) return;
  Leave left{std::move(again.detach), again.epoch};
  if (client->row.epoch == left.epoch) leave(left);
}

void LaneClients::add_orphan(Session& session) {
  ++(*clients_.of(session.client_id).present.find(session.client_id))->orphans;
  session.queue.add_orphan();
}

bool LaneClients::finish_orphan(Session& session) {
  Clients& clients = clients_.of(session.client_id);
  const auto presence = clients.present.find(session.client_id);
  if (presence == clients.present.end() || (*presence)->orphans == 0) return false;
  --(*presence)->orphans;
  session.queue.finish_orphan();
  return true;
}

// Replays what the client has acknowledged, without sending anything.
void LaneClients::finish_resume(LaneState& lane, Client& client, const hop::Resume& resume) {
  const ConnectionId connection = resume.as.connection;
  Clients& clients = clients_.of(resume.as.client_id);
  const auto presence = clients.present.find(resume.as.client_id);
  if (presence == clients.present.end() || (*presence)->connection != connection) return;
  context_.to_front(connection, hop::Resumed{connection, context_.settings.place()});
  if (!client.session) return;
  SessionQueue& queue = client.session->queue;
  std::vector<hop::OpenDelivery> known;
  for (const hop::OpenDelivery& each : resume.open) {
    if (queue.is_open(each.number)) {
      known.push_back(each);
      continue;
    }
    // A group's QoS 1 message, for example, has gone back to its group.
    queue.add_orphan();
    ++(*presence)->orphans;
    if (each.stage == Stage::received) {
      const auto packet_id = SessionQueue::packet_id_of(each.number);
      context_.to_front(connection, hop::QueueRelease{connection, packet_id});
    }
  }
  auto open = known.begin();
  for (std::uint64_t number = queue.acked_through() + 1; number <= resume.written_through;
       ++number) {
    if (!queue.is_open(number)) continue;
    const bool is_released = queue.at(number).state == SessionQueue::State::released;
    const bool is_qos1 = (queue.at(number).options & 3) == 1;
    queue.on_sent(number);
    const auto acknowledge = [&](hop::AckKind kind) {
      parts_.queues.on(hop::QueueAck{lane.lane(), client.row.number, resume.epoch,
                                     SessionQueue::packet_id_of(number), kind});
    };
    if (open != known.end() && open->number == number) {
      if ((open++)->stage == Stage::received) acknowledge(hop::AckKind::pubrec);
    } else if (is_released) {
      acknowledge(hop::AckKind::pubcomp);
    } else {
      acknowledge(is_qos1 ? hop::AckKind::puback : hop::AckKind::pubrec_refused);
    }
  }
}

}  // namespace naru::broker
