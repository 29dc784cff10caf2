// broker/app/node/api_endpoint.hpp
//
// ApiEndpoint serves the node's /v1 API on shard 0: on its Unix socket, on each `http_api`
// listener, and to the other nodes. The listeners also serve the dashboard. It also runs the
// device CA's provisioning, and stores the commands that MQTT clients publish.
//
// Owned by Node. Shard 0 must end before close().
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "broker/api/access/authenticator.hpp"
#include "broker/app/access/listeners.hpp"
#include "broker/app/access/node_gate.hpp"
#include "broker/calls/call.hpp"
#include "broker/net/http/http_server.hpp"
#include "broker/net/http_client/http_caller.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/audit/audit_log.hpp"
#include "broker/services/bans/ban_keeper.hpp"
#include "broker/services/campaigns/campaign_runner.hpp"
#include "broker/services/commands/published_commands.hpp"
#include "broker/services/firmware/firmware_service.hpp"
#include "broker/services/metrics/metric_history.hpp"
#include "broker/services/provisioning/provisioner.hpp"
#include "broker/services/tokens/limited_token_feed.hpp"
#include "broker/services/tokens/token_keeper.hpp"
#include "broker/shard/loop/shards.hpp"

namespace naru::broker {

class ApiGuard;

class ApiEndpoint {
 public:
  explicit ApiEndpoint(LocalConnect connect) : connect_(std::move(connect)) {}

  // Takes over the sockets of the HTTP listeners. Called on the main thread.
  Result<void> start(const Config& config, const std::vector<OpenListener>& listeners,
                     const NodeGate& gate, const Shards& shards, Control& control);
  // Called on shard 0. Each connection closes after its current response.
  void stop();
  void close() {
    provider_caller_.reset();
    firmware_.reset();
    servers_.clear();
    campaigns_.reset();
  }

  bool is_open() const { return is_open_; }    // Any thread.
  RecordMirror& mirror() { return *mirror_; }  // REQUIRES: is_open().
  // Starts a round of the BanKeeper and the TokenKeeper. Called on shard 0. REQUIRES: is_open().
  void keep_records(std::vector<FlappingClient> flapping);
  // Answers a request that came through no socket. Any thread; `done` runs on shard 0.
  // REQUIRES: is_open().
  void answer(HttpRequest request, std::function<void(HttpResponse)> done);
  // Posts the response to the shard. Any thread. REQUIRES: is_open(), and there is a device CA.
  void provision(Shard& shard, ProvisioningRequest request);
  // Posts the answer to the shard. Any thread. REQUIRES: is_open().
  void send_command(Shard& shard, PublishedCommand command);

 private:
  // Adds the server of one socket of an `http_api` listener.
  void serve(const Config& config, const OpenListener& open, Control& control, const Handler& api,
             const std::shared_ptr<ApiGuard>& guard);
  Authenticator authenticator_of(ListenerNumber listener) const;

  const LocalConnect connect_;
  Shard* first_ = nullptr;
  const NodeGate* gate_ = nullptr;
  std::unique_ptr<LimitedTokenFeed> limited_tokens_;
  std::unique_ptr<TokenKeeper> tokens_;
  std::unique_ptr<RecordMirror> mirror_;
  std::unique_ptr<AuditLog> audit_;
  std::unique_ptr<BanKeeper> bans_;
  std::unique_ptr<CampaignRunner> campaigns_;
  std::unique_ptr<MetricHistory> history_;
  std::unique_ptr<PublishedCommands> published_;
  std::unique_ptr<Provisioner> provisioner_;          // Null without a device CA.
  std::unique_ptr<FirmwareService> firmware_;         // Null without firmware_url.
  std::unique_ptr<HttpCaller> provider_caller_;       // Null without single sign-on.
  std::vector<std::unique_ptr<HttpServer>> servers_;  // The first has the Unix socket.
  std::atomic<bool> is_open_{false};
};

}  // namespace naru::broker
