// broker/calls/call.hpp
//
// Call holds an API request and the parts of the node that its route handler uses.
//
// Used on shard 0. The parts outlive every call.
#pragma once

#include "broker/net/http/reply.hpp"

namespace naru::broker {

class CampaignRunner;
class Control;
class DeviceRegistry;
class FirmwareFiles;
class MetricHistory;
class RecordMirror;

// Returns a socket to this broker for a local MQTT client with this id and user name, or -1.
using LocalConnect = std::function<int(const Bytes& client_id, const Bytes& user)>;

struct Call {
  Control* control = nullptr;
  HttpRequest request;
  RecordMirror* mirror = nullptr;
  CampaignRunner* campaigns = nullptr;
  const MetricHistory* history = nullptr;
  const LocalConnect* connect = nullptr;
  const DeviceRegistry* registry = nullptr;  // Null without a device CA.
  FirmwareFiles* firmware = nullptr;         // Null without firmware_url.

  // Returns a request of the broker itself, which is abandoned together with this one.
  Call derive(Bytes method, Bytes target, Bytes body = {}) const;
};

using Answer = awaitable<HttpResponse>;
using Serve = std::function<Answer(Call)>;

// Returns a request of the broker itself. With `seconds`, it is abandoned after that time.
HttpRequest make_request(Bytes method, Bytes target, Bytes body = {}, std::uint64_t seconds = 0);
// Sets the parameter in the query and in the target, which is all that another node gets.
void set_parameter(HttpRequest& request, BytesView name, BytesView value);
// Returns true if the request asks only for this node's part.
bool is_local(const HttpRequest& request);

}  // namespace naru::broker
