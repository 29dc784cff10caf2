// broker/session/leader/command_copies.cpp
#include "broker/session/leader/command_copies.hpp"

#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/mqtt/user_properties.hpp"
#include "broker/session/context/command_topic.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_parts.hpp"

namespace naru::broker {

// A device needs its subscription, because that is what acl_http_url has allowed.
bool CommandCopies::may_ask(LaneState& lane, const hop::CommandRequest& request) const {
  const Presence* const presence = parts_.clients.find_device(request.device);
  if (presence == nullptr || presence->connection != request.connection) return false;
  if (presence->takes_commands || parts_.gateways.serving(request.device) != nullptr) return true;
  const Client* const client = lane.find_client(request.device);
  return client != nullptr && client->session &&
         any_brings_command(client->session->filters,
                            command_topic(context_.settings.command_prefix, request.device, "x"));
}

bool CommandCopies::is_wanted(const hop::CommandRequest& request, const CommandRow& latest) const {
  using enum hop::CommandRequest::Scope;
  const CommandState state = state_of(latest);
  switch (request.scope) {
    case open: return true;
    case pending:
      return state <=
             (context_.settings.resends_commands ? CommandState::delivered : CommandState::sent);
    case unanswered:
      return state == CommandState::delivered &&
             latest.steps.back().at <= parts_.clients.find_device(request.device)->connected_at;
  }
  return false;
}

void CommandCopies::on(const hop::CommandRequest& request) {
  LaneState& lane = context_.led(cluster::lane_of(request.device));
  const bool is_allowed = may_ask(lane, request);
  const auto serve = [&](const CommandRow* row) {
    return is_allowed && row != nullptr &&
           is_wanted(request, *parts_.commands.latest(lane, row->device, row->id)) &&
           send(lane, *row, request.connection, request.tag);
  };
  if (request.id.empty()) {
    const bool is_once = request.scope == hop::CommandRequest::Scope::unanswered;
    if (!is_allowed || (is_once && !parts_.clients.begin_resend(request.device))) return;
    for (const CommandRow* row : lane.ledger().open_of(request.device)) serve(row);
  } else if (!serve(lane.ledger().find(request.device, request.id))) {
    decline(request,
            is_allowed ? parts_.commands.latest(lane, request.device, request.id) : nullptr);
  }
}

void CommandCopies::decline(const hop::CommandRequest& request, const CommandRow* latest) {
  const Bytes topic = command_topic(context_.settings.command_prefix, request.device, request.id);
  Bytes properties;
  if (latest != nullptr)
    mqtt::append_user_property(properties, mqtt::state_property, name(state_of(*latest)));
  storage::MessageView empty;
  empty.topic = topic;
  empty.properties = properties;
  context_.to_front(request.connection,
                    hop::CommandCopy{request.connection, request.device, request.tag,
                                     storage::Message::make(empty)});
}

bool CommandCopies::send(LaneState& lane, const CommandRow& row, ConnectionId connection,
                         BytesView tag) {
  LaneCommands& commands = parts_.commands;
  const CommandRow& latest = *commands.latest(lane, row.device, row.id);
  if (context_.ask(&CommandDelivery::claims, latest)) return false;
  CommandPurpose purpose =
      state_of(latest) <= CommandState::sent ? CommandPurpose::delivery : CommandPurpose::repeat;
  if (context_.settings.planted == PlantedFault::copy_without_guard)
    purpose = CommandPurpose::reported_job;
  const auto send = send_of(commands.pass_gate(lane, row, purpose));
  if (!send) return false;
  const storage::MessageRef message = commands.message_of(*send);
  storage::MessageView view = message->view();
  Bytes properties{view.properties};
  if (const auto guard = LaneGuards::find(lane, row))
    mqtt::append_user_property(properties, mqtt::guarded_property,
                               guard->waits ? mqtt::waiting_guard : "1");
  view.properties = properties;
  context_.to_front(connection, hop::CommandCopy{connection, row.device, Bytes{tag},
                                                 storage::Message::make(view)});
  commands.step(lane, row.device, row.id, CommandState::sent, false);
  return true;
}

}  // namespace naru::broker
