// broker/app/access/key_set_fetcher.hpp
//
// KeySetFetcher keeps the keys of each jwt_jwks_url current. A failed fetch leaves the previous
// keys in force. When the provider withdraws a key, the clients that it admitted are disconnected.
// It does the same for oidc_issuer, whose discovery document names the URL of its keys.
//
// start() and stop() are called on the main thread, and tick() on the housekeeper's in between.
// Responses are handled on the HTTP caller's thread, which starts with the first fetch. Owned by
// AccessChecks. Bounded by one request for each URL.
#pragma once

#include <atomic>
#include <map>
#include <memory>

#include "broker/app/access/node_gate.hpp"
#include "broker/net/http_client/http_caller.hpp"
#include "broker/shard/loop/shards.hpp"

namespace naru::broker {

class KeySetFetcher {
 public:
  KeySetFetcher(const Clock& clock, NodeGate& gate, const Shards& shards)
      : clock_(clock), gate_(gate), shards_(shards) {}

  // Returns when each URL has responded or timed out, so that the first clients find the keys.
  void start();
  // Starts the fetches that are due.
  void tick();
  void stop() { caller_.reset(); }

 private:
  struct Source {
    Instant fetched_at;
    std::atomic<bool> is_fetching{false};
    std::atomic<bool> is_urgent{false};  // Set by a failure or an unknown key; cleared by a fetch.
  };

  void fetch(const std::string& url, const std::shared_ptr<Source>& source);
  // Each returns false if the response is of no use.
  bool use_key_set(const std::string& url, const HttpAnswer& response);
  bool use_provider(const std::string& url, const HttpAnswer& response);

  const Clock& clock_;
  NodeGate& gate_;
  const Shards& shards_;
  std::map<std::string, std::shared_ptr<Source>> sources_;  // By URL.
  std::unique_ptr<HttpCaller> caller_;
};

}  // namespace naru::broker
