// broker/app/endpoint/api_endpoint.cpp
#include "broker/app/endpoint/api_endpoint.hpp"

#include "broker/api/api.hpp"
#include "broker/api/api_guard.hpp"
#include "broker/api/aws/iot_data_api.hpp"
#include "broker/api/login/staff_login.hpp"
#include "broker/config/builtin_streams.hpp"
#include "broker/dashboard/dashboard_files.hpp"
#include "broker/services/provisioning/device_registry.hpp"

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
  return {services_.mirror(), {check, [gate = gate_] { gate->note_unknown_key(); }}};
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
        control, services_.mirror(), config, [gate = gate_] { return gate->provider(); },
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
  Services::Access access{&gate, gate.device_registry().get(),
                          [&gate] { return gate.flapping_ban(); }};
  if (auto opened = services_.open(config, shards, control, std::move(access)); !opened)
    return opened;
  boost::asio::io_context& io = first_->context();
  const Handler api = make_api(control, &services_.mirror(), services_.set());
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
                                         *services_.set().audit,
                                         builtin_stream_name(config, audit_events));
    }
    serve(config, open, control, api, guard);
  }
  services_.start(!guards.empty());
  for (const auto& server : servers_) {
    if (auto started = server->start(); !started) return started;
  }
  is_open_ = true;
  return services_.serve_firmware(std::move(downloads));
}

void ApiEndpoint::stop() {
  services_.stop();
  for (const auto& server : servers_) server->stop();
}

void ApiEndpoint::answer(HttpRequest request, std::function<void(HttpResponse)> done) {
  first_->post([this, request = std::move(request), done = std::move(done)](ShardCore&) {
    servers_.front()->answer(request, done);
  });
}

}  // namespace naru::broker
