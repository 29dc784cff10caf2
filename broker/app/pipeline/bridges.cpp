#include "broker/app/pipeline/bridges.hpp"

#include <algorithm>
#include <future>
#include <random>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include "broker/app/access/listeners.hpp"
#include "broker/app/store/clock_file.hpp"
#include "broker/app/store/node_clock.hpp"
#include "broker/app/store/node_store.hpp"
#include "broker/bridge/bridge_clocks.hpp"
#include "broker/config/bridge_setup.hpp"
#include "broker/session/context/bridge_lock_id.hpp"
#include "storage/base/log.hpp"
#include "storage/kv/synced_file.hpp"

namespace naru::broker {

namespace asio = boost::asio;

namespace {

constexpr Seconds prepare_limit{10};
constexpr Seconds goodbye_limit{2};
constexpr Millis look_every{2};

std::vector<BridgeAddress> addresses_of(const BridgeConfig& one) {
  std::vector<BridgeAddress> addresses;
  for (HostPort& each : bridge_hosts(one)) addresses.push_back({std::move(each.host), each.port});
  return addresses;
}

// The node's clocks, its boot log, and the file of one bridge's date floors.
class NodeBridgeClocks final : public BridgeClocks {
 public:
  NodeBridgeClocks(BootLog& boots, const NodeClock& clock, std::string floors_path)
      : boots_(boots), clock_(clock), floors_path_(std::move(floors_path)) {}

  Instant now() const override { return clock_.now(); }
  StoreMillis store_now() const override { return clock_.store_now(); }
  WallMillis wall() const override { return clock_.wall(); }
  std::optional<mqtt::ReceiptAge> age_of(std::uint32_t incarnation, StoreMillis at) const override {
    const auto age = boots_.age_of(incarnation, at, clock_.store_now());
    if (!age) return std::nullopt;
    return mqtt::ReceiptAge{age->least_ms, age->latest_date, age->is_undated};
  }
  void date_boot(WallMillis wall) override { boots_.date_boot(clock_.store_now(), wall); }
  Bytes read_floors() const override { return read_clock_file(floors_path_); }
  void write_floors(const Bytes& rows) override {
    // A full disk must not stop the bridge.
    (void)storage::write_synced_file(floors_path_, Bytes{clock_file_header} + rows);
  }

 private:
  BootLog& boots_;
  const NodeClock& clock_;
  const std::string floors_path_;
};

std::vector<Bytes> local_filters(const BridgeSettings& settings) {
  std::vector<Bytes> filters;
  for (const TopicRule& rule : settings.topics) {
    if (rule.leads_from(Side::local)) filters.push_back(rule.filter(Side::local));
  }
  return filters;
}

}  // namespace

std::vector<std::string> make_bridge_tls(const BridgeConfig& one,
                                         std::shared_ptr<const TlsContext>& made) {
  if (!one.has_tls()) return {};
  TlsClientSettings settings;
  settings.cafile = one.cafile;
  settings.capath = one.capath;
  settings.system_trust = one.use_os_certs;
  settings.certfile = one.certfile;
  settings.keyfile = one.keyfile;
  settings.ciphers = one.ciphers;
  settings.ciphersuites = one.ciphersuites;
  settings.alpn = one.alpn;
  settings.psk_identity = one.psk_identity;
  settings.psk = parse_psk(one.psk).value_or(Bytes{});
  settings.only_version_1_3 = one.tls_version == TlsVersion::v1_3;
  std::vector<TlsFault> faults;
  made = TlsContext::make_client(settings, faults);
  std::vector<std::string> texts;
  for (const TlsFault& each : faults) texts.push_back(place_text(one.places, each.key) + each.text);
  return texts;
}

std::vector<std::string> faults_of_bridge_files(const Config& config, WallMillis now,
                                                std::vector<Problem>& notices) {
  std::vector<std::string> faults;
  for (const BridgeConfig& one : config.bridges) {
    if (!faults_of(one).empty()) continue;  // Its lines do not fit together, and that is told.
    if (!config.cluster.name.empty() && !one.devices.empty())
      faults.push_back(place_text(one.places, "bridge_device") +
                       "bridge_device needs a single node; a cluster cannot be a gateway");
    if (!config.cluster.name.empty() && one.remote_clientid.empty()) {
      notices.push_back(notice_at(
          one.places, "connection",
          "connection " + one.name +
              ": its client id contains the host name, so each node of the cluster runs a "
              "bridge of its own; for one bridge, set the same remote_clientid on all nodes"));
    }
    std::shared_ptr<const TlsContext> context;
    for (std::string& each : make_bridge_tls(one, context)) faults.push_back(std::move(each));
    if (context) add_tls_notices(notices, *context, one.places, now);
  }
  return faults;
}

Result<void> Bridges::start(const Config& config, const NodeStore& store, const NodeClock& clock,
                            bool is_in_cluster) {
  if (config.bridges.empty() || config.cluster.witness) return {};
  std::random_device device;
  for (std::size_t i = 0; i < config.bridges.size(); ++i) {
    const BridgeConfig& one = config.bridges[i];
    BridgeRoute route{addresses_of(one), one.bind_address, nullptr, !one.insecure};
    route.tcp_keepalive = parse_tcp_keepalive(one.tcp_keepalive).value_or(route.tcp_keepalive);
    route.tcp_user_timeout_ms = one.tcp_user_timeout;
    const std::vector<std::string> faults = make_bridge_tls(one, route.tls);
    if (!faults.empty()) return Error{Errc::invalid, faults.front()};
    const Rng rng{std::uint64_t{device()} << 32 | device()};
    BridgeSettings settings = bridge_settings(config, one, store.node.node);
    settings.kept_filters = store.bridge_remains[i].kept_filters;
    settings.former_remote_filters = store.bridge_remains[i].former_remote_filters;
    const std::string floors = config.persistence_location + "/bridge-dates-" + std::to_string(i);
    connect_clocks(settings, std::make_shared<NodeBridgeClocks>(store.boots, clock, floors),
                   store.node.incarnation);
    // Another node may make the session, and has then sent the retained messages of its filters.
    if (is_in_cluster && settings.kept_filters.empty())
      settings.kept_filters = local_filters(settings);
    links_.push_back(std::make_unique<BridgeLink>(context_, host_, std::move(settings),
                                                  std::move(route), one.local_username, rng));
    if (!is_in_cluster) continue;
    locks_.push_back(std::make_unique<BridgeLock>(context_, host_, *links_.back(),
                                                  bridge_lock_id(local_id(one))));
  }
  thread_ = std::thread([this] {
    const auto work = asio::make_work_guard(context_);
    for (const auto& lock : locks_) lock->start();
    for (const auto& link : links_) {
      if (locks_.empty()) link->start();
    }
    context_.run();
  });
  wait_until(&BridgeLink::is_prepared, prepare_limit);
  return {};
}

// Asks on the bridges' own thread until it holds for all of them, or for so long.
void Bridges::wait_until(bool (BridgeLink::*condition)() const, Duration limit) {
  struct Waiting {
    explicit Waiting(asio::io_context& context) : timer(context) {}
    asio::steady_timer timer;
    std::promise<void> done;
    std::function<void()> look;
  };
  const auto waiting = std::make_shared<Waiting>(context_);
  auto done = waiting->done.get_future();
  waiting->look = [this, condition, at = waiting.get()] {
    const bool all = std::all_of(links_.begin(), links_.end(),
                                 [&](const auto& link) { return (*link.*condition)(); });
    if (all) return at->done.set_value();
    at->timer.expires_after(look_every);
    at->timer.async_wait([at](const boost::system::error_code& error) {
      if (!error) at->look();
    });
  };
  asio::post(context_, [waiting] { waiting->look(); });
  if (done.wait_for(limit) != std::future_status::ready) {
    log(Severity::warning, "bridges_slow", {{"limit_s", limit.count() / 1'000'000}});
  }
  // What is still pending of it ends on its own thread, where it lives.
  std::promise<void> ended;
  asio::post(context_, [waiting, &ended] {
    waiting->timer.cancel();
    ended.set_value();
  });
  ended.get_future().wait();
}

void Bridges::stop() {
  if (!thread_.joinable()) return;
  asio::post(context_, [this] {
    for (const auto& link : links_) link->stop();
    for (const auto& lock : locks_) lock->stop();
  });
  wait_until(&BridgeLink::is_quiet, goodbye_limit);
  context_.stop();
  thread_.join();
}

std::vector<BridgeFacts> Bridges::facts() const {
  std::vector<BridgeFacts> facts;
  for (const auto& link : links_) facts.push_back(link->facts());
  return facts;
}

}  // namespace naru::broker
