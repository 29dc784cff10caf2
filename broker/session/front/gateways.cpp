// broker/session/front/gateways.cpp
#include "broker/session/front/gateways.hpp"

#include "broker/mqtt/age_claim.hpp"
#include "broker/mqtt/bridge_path.hpp"
#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/session/context/command_topic.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/report_gaps.hpp"
#include "broker/session/front/role_limit.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

using mqtt::ReasonCode;

namespace {

constexpr std::size_t refused_max = 256;

bool acls_allow(const Connection& c, Access access, BytesView topic) {
  const auto allows = [&](const Acl* acl) {
    return acl == nullptr || acl->check(subject_of(c), access, topic).allowed;
  };
  return !c.access.is_claim() && allows(c.access.acl.get()) && allows(c.access.token_acl()) &&
         find_role_denial(c, access, topic).empty();
}

bool is_gateway_of(const Connection& c, BytesView device) {
  return c.access.acl && acls_allow(c, Access::write, mqtt::gateway_topic(device, "attach"));
}

// Returns why the client cannot act for the device, or an empty string.
Bytes permission_fault(const ShardSettings& settings, const Connection& c, BytesView device) {
  if (device != c.client_id && !is_gateway_of(c, device))
    return "no ACL lets this client write " + mqtt::gateway_topic(device, "attach");
  const Bytes commands = command_topic(settings.command_prefix, device, "");
  if (!settings.fleet.commands || acls_allow(c, Access::read, commands + 'x')) return {};
  return "no ACL lets this client read " + commands + '+';
}

// A device gets its own commands only through a subscription, which was authorized.
bool needs_permission(const Connection& c, const mqtt::GatewayRequest& request) {
  if (request.kind == mqtt::GatewayRequest::Kind::clock && c.is_gateway_bridge()) return false;
  return request.device != c.client_id || c.access.is_claim() ||
         request.kind == mqtt::GatewayRequest::Kind::delivered;
}

// Any client can call itself a bridge, so under an ACL it must be a permitted gateway.
bool may_skip_rules(const Connection& c) {
  return c.is_gateway_bridge() && (!c.access.acl || is_gateway_of(c, c.client_id));
}

bool speaks_for(const Connection& c, BytesView device) {
  return device == c.client_id || (c.gateway && c.gateway->devices.contains(device));
}

bool has_handed(const Connection& c, BytesView id) {
  return c.gateway && c.gateway->handed &&
         c.gateway->handed->view().topic.ends_with('/' + Bytes{id});
}

// A gateway dates any report, and a device with a known clock those on its own topics.
bool may_date(const Connection& c, BytesView topic) {
  return is_gateway_of(c, c.client_id) ||
         (c.gateway && c.gateway->dates.knows_clock() && c.gateway->bridge_node.empty() &&
          topic.find('/' + c.client_id + '/') != BytesView::npos);
}

bool is_one_level(BytesView name) {
  return name.size() <= limits::client_id_bytes && mqtt::valid_topic(name) &&
         name.find('/') == BytesView::npos;
}

}  // namespace

// It goes by the permission and not the attachment, which a reply in a backlog can outlive.
TopicClass classify_for_owner(const ShardSettings& settings, const Connection& c, BytesView topic,
                              const TopicClass& forbidden) {
  const TopicClass own = classify_topic(settings, topic, forbidden.owner);
  const bool is_users_reply = own.kind == TopicKind::command_reply && c.identity == own.owner &&
                              c.access.is_verified() && !c.peer.own_bridge;
  return is_users_reply || is_gateway_of(c, forbidden.owner) ? own : forbidden;
}

Bytes Gateways::filter_to_ask(const Connection& c, const mqtt::GatewayRequest& request) const {
  const bool is_needed = context_.settings.fleet.commands && needs_permission(c, request) &&
                         request.kind != mqtt::GatewayRequest::Kind::detach &&
                         is_one_level(request.device);
  return is_needed ? command_topic(context_.settings.command_prefix, request.device, "+") : Bytes{};
}

bool Gateways::has_answer(Connection& c, BytesView topic) {
  const Bytes filter =
      filter_to_ask(c, mqtt::parse_gateway_request(topic).value_or(mqtt::GatewayRequest{}));
  return filter.empty() || authorizer_.has_answer(c, Denial::Kind::subscribe, filter);
}

ReasonCode Gateways::on_request(Connection& c, const mqtt::Publish& publish) {
  using Kind = mqtt::GatewayRequest::Kind;
  const auto request = mqtt::parse_gateway_request(publish.topic).value_or(mqtt::GatewayRequest{});
  const Bytes device{request.device};
  const auto deny = [&](ReasonCode reason, BytesView why) {
    context_.report_denial(c, Denial::Kind::publish, publish.topic, why);
    return reason;
  };
  if (!is_one_level(device)) return deny(ReasonCode::topic_name_invalid, "the id is too long");
  if (const Bytes fault =
          needs_permission(c, request) ? permission_fault(context_.settings, c, device) : Bytes{};
      !fault.empty()) {
    if (c.is_gateway_bridge()) {
      std::set<Bytes>& refused = c.gateway->refused;
      if (request.kind == Kind::attach && refused.size() < refused_max) refused.insert(device);
      if (request.kind == Kind::detach) refused.erase(device);
    }
    return deny(ReasonCode::not_authorized, fault);
  }
  if (const Bytes filter = filter_to_ask(c, request);
      !filter.empty() && !authorizer_.service_allows(c, Denial::Kind::subscribe, filter))
    return authorizer_.has_failed(c, Access::read, filter) ? ReasonCode::server_busy
                                                           : ReasonCode::not_authorized;
  if (request.kind == Kind::clock) {
    c.as_gateway().dates.compare_clocks(publish.properties, context_.now);
    note_gap(context_, c);
    return ReasonCode::success;
  }
  const auto tag = mqtt::find_user_property(publish.properties, mqtt::request_property);
  if (request.kind == Kind::get && tag && has_handed(c, publish.payload)) {
    confirm_handed(c, *tag);
    return ReasonCode::success;
  }
  return pass_to_lane(c, request, publish);
}

ReasonCode Gateways::pass_to_lane(Connection& c, const mqtt::GatewayRequest& request,
                                  const mqtt::Publish& publish) {
  using Kind = mqtt::GatewayRequest::Kind;
  using enum hop::CommandRequest::Scope;
  const Bytes device{request.device};
  const auto deny = [&](ReasonCode reason, BytesView why) {
    context_.report_denial(c, Denial::Kind::publish, publish.topic, why);
    return reason;
  };
  if (request.kind == Kind::attach) return attach(c, device);
  if (request.kind == Kind::detach) {
    detach(c, device, ReasonCode::normal_disconnection);
    return ReasonCode::success;
  }
  if (!context_.settings.fleet.commands)
    return deny(ReasonCode::implementation_specific_error, "this broker has `commands false`");
  const auto tag = mqtt::find_user_property(publish.properties, mqtt::request_property);
  if (request.kind == Kind::get && !tag) {
    if (!speaks_for(c, device))
      return deny(ReasonCode::not_authorized, "the device is not attached");
    to_lane_of(device).emplace_back(hop::CommandRequest{c.id, device, open});
  } else if (!is_one_level(publish.payload)) {
    return deny(ReasonCode::payload_format_invalid, "the payload must be the id of a command");
  } else if (request.kind == Kind::get) {
    if (speaks_for(c, device)) send_last_gap(context_, c, device);
    to_lane_of(device).emplace_back(hop::CommandRequest{
        c.id, device, pending, Bytes{publish.payload}, Bytes{tag.value_or("")}});
  } else {
    to_lane_of(device).emplace_back(hop::CommandAcked{device, Bytes{publish.payload}, false});
  }
  return ReasonCode::success;
}

// A gateway that is a device itself is present already, and needs only what an attachment brings.
ReasonCode Gateways::attach(Connection& c, const Bytes& device) {
  auto& devices = c.as_gateway().devices;
  if (device == c.client_id) {
    to_lane_of(device).emplace_back(
        hop::CommandRequest{c.id, device, hop::CommandRequest::Scope::pending});
    context_.request_delta(c);
  } else if (devices.size() < devices_max || devices.contains(device)) {
    announce(c, device, devices[device] = context_.wall);
  } else {
    context_.report_denial(
        c, Denial::Kind::publish, mqtt::gateway_topic(device, "attach"),
        "the gateway has 10,000 devices; detach some, or use another connection");
    return ReasonCode::quota_exceeded;
  }
  return ReasonCode::success;
}

void Gateways::announce(const Connection& c, const Bytes& device, WallMillis since) {
  to_lane_of(device).emplace_back(hop::GatewayAttach{c.id, device, c.client_id, c.identity,
                                                     c.peer.address,
                                                     static_cast<std::uint8_t>(c.version), since});
}

void Gateways::detach(Connection& c, const Bytes& device, ReasonCode reason) {
  if (c.gateway && c.gateway->devices.erase(device) != 0)
    to_lane_of(device).emplace_back(
        hop::GatewayDetach{c.id, device, static_cast<std::uint8_t>(reason)});
}

void Gateways::report_detached(Connection& c, BytesView device, BytesView payload) {
  const Bytes topic = mqtt::gateway_topic(device, "detached");
  storage::MessageView view;
  view.topic = topic;
  view.payload = payload;
  if (fits(c, view, context_.store_now, 0, {})) outbound_.write_unqueued(c, view, 0);
}

void Gateways::on(const hop::GatewayDropped& dropped) {
  Connection* const c = context_.find_live(dropped.connection);
  if (c == nullptr || !c->gateway) return;
  const auto found = c->gateway->devices.find(dropped.device);
  if (found == c->gateway->devices.end() || (!dropped.is_erased && found->second != dropped.since))
    return;
  detach(*c, dropped.device, ReasonCode::session_taken_over);
  report_detached(*c, dropped.device, dropped.is_erased ? mqtt::erased_payload : BytesView{});
}

void Gateways::on(const hop::CommandCopy& copy) {
  Connection* const c = context_.find_live(copy.connection);
  if (c == nullptr || !speaks_for(*c, copy.device) ||
      copy.message.message->expired(context_.store_now))
    return;
  const storage::MessageView view = copy.message.message->view();
  if (copy.device == c->client_id && !c->is_persistent() &&
      !any_brings_command(c->subscriptions.filters, view.topic))
    return;
  write_copy(*c, view, copy.tag);
}

// The remote broker has checked the command just before the handover. That check is good for the
// time that the command needs on a local network.
void Gateways::confirm_handed(Connection& c, BytesView tag) {
  const storage::MessageRef command = c.gateway->handed;
  storage::MessageView view = command->view();
  const bool is_guarded =
      mqtt::find_user_property(view.properties, mqtt::guarded_property).has_value();
  const Duration limit = Seconds{is_guarded ? 2 : 5} + Millis{view.payload.size() / 20};
  if (context_.now - c.gateway->handed_at > limit || command->expired(context_.store_now))
    view.payload = {};
  Bytes properties{view.properties};
  mqtt::erase_user_property(properties, mqtt::request_property);
  view.properties = properties;
  write_copy(c, view, tag);
}

void Gateways::write_copy(Connection& c, storage::MessageView view, BytesView tag) {
  constexpr std::size_t digits = 2 * sha256_bytes;
  Bytes properties{view.properties};
  if (!tag.empty()) mqtt::append_user_property(properties, mqtt::request_property, tag);
  view.properties = properties;
  if (tag.size() >= digits && !view.payload.empty() &&
      tag.ends_with(encode_hex(sha256(view.payload))))
    view.payload = tag.substr(tag.size() - digits);
  // A dropped copy would never come again, unlike all of them after a reconnect.
  if (c.output.size() > context_.settings.max_output + context_.settings.max_waiting)
    return disconnector_.disconnect(c, ReasonCode::quota_exceeded,
                                    "the client does not read its commands");
  if (outbound_.can_take(c, view, 0)) outbound_.write_unqueued(c, view, 0);
}

void Gateways::reload(Connection& c) {
  if (!c.gateway) return;
  for (const auto& [device, since] : std::map{c.gateway->devices}) {
    if (permission_fault(context_.settings, c, device).empty()) continue;
    detach(c, device, ReasonCode::administrative_action);
    report_detached(c, device);
    if (c.is_gateway_bridge()) c.gateway->refused.insert(device);
  }
  std::erase_if(c.gateway->refused, [&](const Bytes& device) {
    return permission_fault(context_.settings, c, device).empty() &&
           attach(c, device) == ReasonCode::success;
  });
}

void Gateways::revoke(Connection& c, BytesView filter) {
  const auto address = parse_command_topic(context_.settings.reserved_prefix(), filter);
  if (!address || address->id != "+" || !c.gateway || !c.gateway->devices.contains(address->device))
    return;
  detach(c, Bytes{address->device}, ReasonCode::administrative_action);
  report_detached(c, address->device);
}

void Gateways::release(Connection& c) {
  if (!c.gateway) return;
  for (const auto& [device, since] : std::map{c.gateway->devices})
    detach(c, device, ReasonCode::unspecified_error);
}

void Gateways::stamp(Connection& c, storage::MessageView& view) {
  const bool knows_clock = c.gateway && c.gateway->dates.knows_clock();
  if (!knows_clock && view.properties.find("naru-") == BytesView::npos) return;
  properties_ = view.properties;
  if (may_skip_rules(c)) {
    mqtt::erase_user_property(properties_, mqtt::time_property);
  } else {
    mqtt::erase_gateway_claims(properties_);
  }
  // A client that copies the properties of another message has still published a new one.
  if (!c.handshake.is_bridge && !c.peer.own_bridge)
    mqtt::erase_user_property(properties_, mqtt::via_property);
  if (c.is_gateway_bridge()) mqtt::append_passage(properties_, c.gateway->bridge_node);
  if (knows_clock) {
    const bool is_copy =
        mqtt::find_user_property(view.properties, mqtt::repeat_property).has_value();
    c.gateway->dates.add_wait(properties_, view.qos != 0 && !is_copy, context_.now, context_.wall);
  }
  const std::optional<std::uint64_t> age = mqtt::claimed_age(properties_);
  if (age && *age < context_.wall && may_date(c, view.topic)) {
    const WallMillis date =
        c.as_gateway().dates.next_date(mqtt::latest_date(properties_, context_.wall - *age));
    mqtt::append_user_property(properties_, mqtt::time_property, std::to_string(date));
  } else if (c.gateway) {
    c.gateway->dates.note_live(context_.wall);
  }
  view.properties = properties_;
}

}  // namespace naru::broker
