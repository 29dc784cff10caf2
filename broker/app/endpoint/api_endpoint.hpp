// broker/app/endpoint/api_endpoint.hpp
//
// ApiEndpoint serves the node's /v1 API on shard 0: on its Unix socket, on each `http_api`
// listener, and to the other nodes. The listeners also serve the dashboard. It starts and stops
// the Services together with the servers.
//
// Owned by Node. Shard 0 must end before close().
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "broker/api/access/authenticator.hpp"
#include "broker/app/access/listeners.hpp"
#include "broker/app/access/node_gate.hpp"
#include "broker/net/http/http_server.hpp"
#include "broker/net/http_client/http_caller.hpp"
#include "broker/services/services.hpp"

namespace naru::broker {

class ApiGuard;

class ApiEndpoint {
 public:
  explicit ApiEndpoint(Services& services) : services_(services) {}

  // Takes over the sockets of the HTTP listeners. Called on the main thread.
  Result<void> start(const Config& config, const std::vector<OpenListener>& listeners,
                     const NodeGate& gate, const Shards& shards, Control& control);
  // Called on shard 0. Each connection closes after its current response.
  void stop();
  void close() {
    provider_caller_.reset();
    servers_.clear();
    services_.close();
  }

  bool is_open() const { return is_open_; }  // Any thread.
  // Answers the request of another node. Any thread; `done` runs on shard 0.
  // REQUIRES: is_open().
  void answer(HttpRequest request, std::function<void(HttpResponse)> done);

 private:
  // Adds the server of one socket of an `http_api` listener.
  void serve(const Config& config, const OpenListener& open, Control& control, const Handler& api,
             const std::shared_ptr<ApiGuard>& guard);
  Authenticator authenticator_of(ListenerNumber listener) const;

  Services& services_;
  Shard* first_ = nullptr;
  const NodeGate* gate_ = nullptr;
  std::unique_ptr<HttpCaller> provider_caller_;       // Null without single sign-on.
  std::vector<std::unique_ptr<HttpServer>> servers_;  // The first has the Unix socket.
  std::atomic<bool> is_open_{false};
};

}  // namespace naru::broker
