// broker/app/node/api_endpoint.hpp
//
// ApiEndpoint is the node's /v1 server, which runs on shard 0.
//
// Owned by Node, which creates the server last at the start.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <utility>

#include "broker/http/http_server.hpp"
#include "broker/net/shard/shards.hpp"

namespace naru::broker {

struct ApiEndpoint {
  // Answers a request that did not come through the socket. Any thread; `done` runs on shard 0.
  // REQUIRES: is_open.
  void answer(const Shards& shards, HttpRequest request, std::function<void(HttpResponse)> done) {
    shards[0]->post([this, request = std::move(request), done = std::move(done)](ShardCore&) {
      server->answer(request, done);
    });
  }

  std::unique_ptr<HttpServer> server;
  std::atomic<bool> is_open{false};  // Set once the listeners and the server have started.
};

}  // namespace naru::broker
