// broker/session/front/gateways.hpp
//
// Gateways lets a connection act for other devices. It serves the requests of
// mqtt/gateway_protocol.hpp, and writes the copies of commands that their lanes send.
//
// A client is the gateway of a device if an ACL lets it write $gateway/DEVICE/attach. Neither a
// missing ACL nor the filter `#` grants that. It must also be allowed to read the device's
// commands.
//
// No IO. Used on one shard's thread and owned by Front. Bounded by devices_max for each connection.
#pragma once

#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/session/context/topic_class.hpp"
#include "broker/session/front/authorizer.hpp"
#include "broker/session/front/disconnector.hpp"
#include "broker/session/front/outbound.hpp"

namespace naru::broker {

// Returns the meaning that a topic with another owner has for this client.
TopicClass classify_for_owner(const ShardSettings& settings, const Connection& c, BytesView topic,
                              const TopicClass& forbidden);

class Gateways {
 public:
  static constexpr std::size_t devices_max = 10'000;

  Gateways(FrontContext& context, Authorizer& authorizer, Disconnector& disconnector,
           Outbound& outbound)
      : context_(context),
        authorizer_(authorizer),
        disconnector_(disconnector),
        outbound_(outbound) {}

  // Returns false while acl_http_url is asked about the request on this topic.
  bool has_answer(Connection& c, BytesView topic);
  // Serves a publish of TopicKind::gateway_request, and returns the code of its acknowledgement.
  // server_busy means that acl_http_url has failed. REQUIRES: has_answer().
  mqtt::ReasonCode on_request(Connection& c, const mqtt::Publish& publish);
  // Sets the properties of an incoming message that only the broker may set. They are valid until
  // the next call.
  void stamp(Connection& c, storage::MessageView& view);
  void on(const hop::CommandCopy& copy);
  void on(const hop::GatewayDropped& dropped);
  // Detaches the devices that the ACL no longer allows, and attaches a bridge's newly allowed ones.
  void reload(Connection& c);
  // Detaches the device whose commands have this filter, which acl_http_url has denied.
  void revoke(Connection& c, BytesView filter);
  // Reports an attachment to the leader of the device's lane.
  void announce(const Connection& c, const Bytes& device, WallMillis since);
  void release(Connection& c);

 private:
  // Returns the filter that acl_http_url must allow for the request, or an empty string.
  Bytes filter_to_ask(const Connection& c, const mqtt::GatewayRequest& request) const;
  // Serves an authorized request that concerns the lane of its device.
  mqtt::ReasonCode pass_to_lane(Connection& c, const mqtt::GatewayRequest& request,
                                const mqtt::Publish& publish);
  mqtt::ReasonCode attach(Connection& c, const Bytes& device);
  void detach(Connection& c, const Bytes& device, mqtt::ReasonCode reason);
  void report_detached(Connection& c, BytesView device, BytesView payload = {});
  // Answers a request for the command that a bridge has handed to this client.
  void confirm_handed(Connection& c, BytesView tag);
  void write_copy(Connection& c, storage::MessageView view, BytesView tag);
  HopBatches::Batch& to_lane_of(BytesView device) {
    return context_.to_leader(cluster::lane_of(device));
  }

  FrontContext& context_;
  Authorizer& authorizer_;
  Disconnector& disconnector_;
  Outbound& outbound_;
  Bytes properties_;
};

}  // namespace naru::broker
