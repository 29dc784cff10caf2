// broker/app/node/api_endpoint.cpp
#include "broker/app/node/api_endpoint.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/use_future.hpp>

#include "broker/api/api.hpp"
#include "broker/api/api_guard.hpp"
#include "broker/api/aws/iot_data_api.hpp"
#include "broker/api/login/staff_login.hpp"
#include "broker/config/builtin_streams.hpp"
#include "broker/dashboard/dashboard_files.hpp"
#include "broker/session/front/front.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t default_api_connections = 1'024, default_download_connections = 4'096;

Screen screen_of(const Config& config, std::shared_ptr<ApiGuard> guard) {
  std::optional<DashboardFiles> files;
  if (config.dashboard) {
    files.emplace(MapTiles{config.dashboard_tile_url, config.dashboard_tile_attribution},
                  config.oidc_issuer);
  }
  return [guard = std::move(guard), files](HttpRequest& request) -> std::optional<HttpResponse> {
    if (!files || !DashboardFiles::has(request.path)) return guard->screen(request);
    if (auto refusal = guard->count_anonymous(request)) return refusal;
    return files->answer(request);
  };
}

PublicSocket public_socket(const Config& config, const OpenListener& open, const NodeGate& gate,
                           Screen screen) {
  const std::int64_t limit = open.listener->max_connections;
  const ListenerConfig& listener_config = config.listeners.at(open.listener->number);
  const std::size_t usual =
      listener_config.is_api() ? default_api_connections : default_download_connections;
  return {open.sockets.front(),
          limit <= 0 ? usual : static_cast<std::size_t>(limit),
          [listener = open.listener] { return listener->tls(); },
          std::move(screen),
          open.listener->trusted_proxies,
          listener_config.api_origin,
          gate.device_registry().get()};
}

}  // namespace

Authenticator ApiEndpoint::authenticator_of(ListenerNumber listener) const {
  const auto check = [gate = gate_, listener](BytesView token) {
    return gate->token_check(listener, token);
  };
  return {*mirror_, {check, [gate = gate_] { gate->note_unknown_key(); }}};
}

void ApiEndpoint::serve(const Config& config, const OpenListener& open, Control& control,
                        const Handler& api, const std::shared_ptr<ApiGuard>& guard) {
  Screen screen = screen_of(config, guard);
  Handler handler = api;
  if (config.aws_iot) {
    screen = with_iot_data(std::move(screen), guard);
    handler = with_iot_data(std::move(handler), guard);
  }
  if (config.dashboard && !config.oidc_issuer.empty()) {
    static const SystemClock clock;
    if (!provider_caller_) provider_caller_ = std::make_unique<HttpCaller>(clock);
    const auto login = std::make_shared<StaffLogin>(
        control, *mirror_, config, [gate = gate_] { return gate->provider(); },
        authenticator_of(open.listener->number), *provider_caller_);
    screen = [login, next = std::move(screen)](HttpRequest& request) {
      return StaffLogin::has(request.path) ? login->screen(request) : next(request);
    };
    handler = [login, next = std::move(handler)](HttpRequest request) {
      if (StaffLogin::has(request.path)) return login->answer(std::move(request));
      return next(std::move(request));
    };
  }
  servers_.push_back(std::make_unique<HttpServer>(
      first_->context(), public_socket(config, open, *gate_, std::move(screen)), handler,
      body_kind_of));
}

Result<void> ApiEndpoint::start(const Config& config, const std::vector<OpenListener>& listeners,
                                const NodeGate& gate, const Shards& shards, Control& control) {
  first_ = shards.front().get();
  gate_ = &gate;
  DeviceRegistry* const registry = gate.device_registry().get();
  limited_tokens_ = std::make_unique<LimitedTokenFeed>(control);
  mirror_ = std::make_unique<RecordMirror>(control, identity_kind,
                                           [this, registry, &shards](const auto& changes) {
                                             limited_tokens_->update(changes);
                                             if (registry == nullptr || !registry->update(changes))
                                               return;
                                             post_to_all(shards, [](ShardCore& core) {
                                               core.front().device_access().review();
                                               core.front().handshake().on_registry_read();
                                             });
                                           });
  mirror_->on_confirmed([this](StoreMillis asked_at) {
    return limited_tokens_->publish(mirror_->version(), asked_at);
  });
  audit_ = std::make_unique<AuditLog>(first_->context(), control,
                                      defined_builtin_stream(config, audit_events));
  bans_ = std::make_unique<BanKeeper>(control, *mirror_, *audit_);
  tokens_ = std::make_unique<TokenKeeper>(control, *mirror_);
  boost::asio::io_context& io = first_->context();
  campaigns_ = std::make_unique<CampaignRunner>(io, control);
  history_ = std::make_unique<MetricHistory>(control);
  auto firmware = FirmwareService::open(config, *first_, control, *mirror_);
  if (!firmware) return firmware.error();
  firmware_ = std::move(*firmware);
  const Handler api =
      make_api(control, {mirror_.get(), audit_.get(), campaigns_.get(), history_.get(), &connect_,
                         registry, firmware_ ? &firmware_->files() : nullptr});
  published_ = std::make_unique<PublishedCommands>(control, api, config.api_request_rate);
  if (registry != nullptr)
    provisioner_ = std::make_unique<Provisioner>(control, *registry, *mirror_);
  servers_.push_back(std::make_unique<HttpServer>(io, config.api_socket, api, body_kind_of));
  std::map<ListenerNumber, std::shared_ptr<ApiGuard>> guards;
  std::vector<PublicSocket> downloads;
  for (const OpenListener& open : listeners) {
    const ListenerNumber number = open.listener->number;
    if (config.listeners.at(number).serves_firmware())
      downloads.push_back(public_socket(config, open, gate, nullptr));
    if (!config.listeners.at(number).is_api()) continue;
    std::shared_ptr<ApiGuard>& guard = guards[number];
    if (!guard) {
      guard = std::make_shared<ApiGuard>(control, authenticator_of(number), config.api_request_rate,
                                         *audit_, builtin_stream_name(config, audit_events));
    }
    serve(config, open, control, api, guard);
  }
  // A single node has the records itself, so no valid token is ever turned down.
  if (config.cluster.name.empty())
    boost::asio::co_spawn(io, mirror_->refresh(), boost::asio::use_future).wait();
  boost::asio::co_spawn(io, mirror_->follow(!guards.empty() || registry != nullptr || firmware_),
                        boost::asio::detached);
  campaigns_->publish_through(api);
  boost::asio::co_spawn(io, campaigns_->run(), boost::asio::detached);
  if (!guards.empty()) boost::asio::co_spawn(io, history_->run(), boost::asio::detached);
  for (const auto& server : servers_) {
    if (auto started = server->start(); !started) return started;
  }
  is_open_ = true;
  return firmware_ ? firmware_->start(std::move(downloads)) : Result<void>{};
}

void ApiEndpoint::stop() {
  if (mirror_) mirror_->stop();
  if (campaigns_) campaigns_->stop();
  if (history_) history_->stop();
  if (provisioner_) provisioner_->stop();
  if (published_) published_->stop();
  if (firmware_) firmware_->stop();
  for (const auto& server : servers_) server->stop();
}

void ApiEndpoint::keep_records(std::vector<FlappingClient> flapping) {
  boost::asio::co_spawn(first_->context(),
                        bans_->run({std::move(flapping), gate_->flapping_ban(), gate_->bans()}),
                        boost::asio::detached);
  boost::asio::co_spawn(first_->context(), tokens_->run(), boost::asio::detached);
}

void ApiEndpoint::answer(HttpRequest request, std::function<void(HttpResponse)> done) {
  first_->post([this, request = std::move(request), done = std::move(done)](ShardCore&) {
    servers_.front()->answer(request, done);
  });
}

void ApiEndpoint::provision(Shard& shard, ProvisioningRequest request) {
  const auto respond = [&shard, connection = request.connection](const std::exception_ptr&,
                                                                 ProvisioningResponse response) {
    shard.post([connection, response = std::move(response)](ShardCore& core) {
      core.front().device_access().on_response(connection, response);
    });
  };
  first_->post([this, request = std::move(request), respond](ShardCore&) {
    boost::asio::co_spawn(first_->context(), provisioner_->answer(request), respond);
  });
}

void ApiEndpoint::send_command(Shard& shard, PublishedCommand command) {
  const auto request = std::make_shared<const PublishedCommand>(std::move(command));
  const auto respond = [&shard, request](const std::exception_ptr&, CommandAnswer answer) {
    shard.post([request, answer = std::move(answer)](ShardCore& core) {
      core.front().command_requests().on_answer(*request, answer, core.live());
    });
  };
  first_->post([this, request, respond](ShardCore&) {
    boost::asio::co_spawn(first_->context(), published_->answer(request), respond);
  });
}

}  // namespace naru::broker
