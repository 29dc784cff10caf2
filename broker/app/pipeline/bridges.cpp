#include "broker/app/pipeline/bridges.hpp"

#include <algorithm>
#include <fstream>
#include <future>
#include <random>
#include <sstream>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include "broker/app/access/listeners.hpp"
#include "broker/app/pipeline/date_floors.hpp"
#include "broker/app/store/node_clock.hpp"
#include "broker/app/store/node_store.hpp"
#include "broker/mqtt/bridge_path.hpp"
#include "broker/mqtt/filters.hpp"
#include "broker/session/context/bridge_lock_id.hpp"
#include "broker/text/digest.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace asio = boost::asio;

namespace {

constexpr Seconds prepare_limit{10};
constexpr Seconds goodbye_limit{2};
constexpr Millis look_every{2};

std::vector<Greeting> greetings_of(const BridgeConfig& one) {
  using mqtt::Version;
  std::vector<Greeting> greetings;
  const auto add_3 = [&](Version version) {
    if (one.try_private) greetings.push_back({version, true});
    greetings.push_back({version, false});
  };
  switch (one.protocol) {
    case BridgeProtocol::any:
      greetings.push_back({Version::v5, false});
      if (one.devices.empty()) add_3(Version::v3_1_1);  // A gateway needs MQTT 5.
      break;
    case BridgeProtocol::v5: greetings.push_back({Version::v5, false}); break;
    case BridgeProtocol::v3_1_1: add_3(Version::v3_1_1); break;
    case BridgeProtocol::v3_1: add_3(Version::v3_1); break;
  }
  return greetings;
}

std::vector<BridgeAddress> addresses_of(const BridgeConfig& one) {
  std::vector<BridgeAddress> addresses;
  for (const std::string& line : one.addresses) {
    for (HostPort& each : parse_hosts(line).value_or(std::vector<HostPort>{})) {
      addresses.push_back({std::move(each.host), each.port});
    }
  }
  return addresses;
}

BridgeSettings settings_of(const Config& config, const BridgeConfig& one, std::uint64_t node,
                           const BridgeRemains& remains) {
  BridgeSettings settings;
  settings.name = one.name;
  for (const std::string& text : one.topics) settings.topics.push_back(*TopicRule::parse(text));
  settings.addresses = addresses_of(one).size();
  settings.round_robin = one.round_robin;
  settings.greetings = greetings_of(one);
  settings.local_client_id = local_id(one);
  settings.remote_client_id = remote_id(one);
  if (!one.remote_username.empty()) settings.remote_user = one.remote_username;
  if (settings.remote_user && !one.remote_password.empty())
    settings.remote_password = one.remote_password;
  settings.clean_session = one.cleansession;
  settings.local_clean_session = one.local_cleansession.value_or(one.cleansession);
  settings.keep_alive_s = one.keepalive_interval;
  const RestartTimes times = parse_restart(one.restart_timeout).value_or(RestartTimes{});
  settings.restart_base = times.base;
  settings.restart_most = times.most;
  settings.stable_after = times.stable;
  settings.once = one.start_type == BridgeStart::once;
  settings.lazy = is_lazy(config, one);
  settings.idle_timeout = Seconds{one.idle_timeout};
  settings.threshold = one.threshold;
  // A lazy bridge must connect before its queue is full.
  if (config.max_queued_bytes != 0) settings.threshold = 1;
  if (config.max_queued_messages != 0 && config.max_queued_messages / 2 < settings.threshold) {
    settings.threshold = (config.max_queued_messages + 1) / 2;
  }
  if (one.protocol == BridgeProtocol::v5) settings.session_expiry_s = one.session_expiry;
  settings.receive_maximum = one.receive_maximum;
  settings.notifications = one.notifications;
  settings.notifications_local = one.notifications_local_only;
  settings.notification_topic =
      one.notification_topic.empty()
          ? "$SYS/broker/connection/" + settings.remote_client_id + "/state"
          : one.notification_topic;
  settings.outgoing_retain = one.outgoing_retain;
  settings.attempt_unsubscribe = one.attempt_unsubscribe;
  settings.kept_filters = remains.kept_filters;
  settings.former_remote_filters = remains.former_remote_filters;
  settings.packet_size_max = one.max_packet_size;
  settings.local_packet_size_max = config.max_packet_size;
  settings.node = mqtt::node_text(node ^ loop_salt(config));
  settings.devices = one.devices;
  settings.relays_commands = config.cluster.name.empty();
  return settings;
}

mqtt::ReceiptAge age_of_receipt(const mqtt::BridgeReceipt& receipt, const BootLog& boots,
                                const NodeClock& clock) {
  if (const auto age = boots.age_of(receipt.incarnation, receipt.store_time, clock.store_now()))
    return {age->least_ms, age->latest_date, age->is_undated};
  // A message of a cluster, or of a run that is not in the log, has only its wall time.
  constexpr WallMillis member_offset_max = 1'000;
  const WallMillis wall = clock.wall();
  return {wall - std::min(wall, receipt.received_at), 0,
          receipt.incarnation != 0 || receipt.received_at > wall + member_offset_max};
}

void connect_clocks(BridgeSettings& settings, const NodeStore& store, const NodeClock& clock,
                    const std::string& floors_path) {
  const auto floors = std::make_shared<DateFloors>(floors_path, store.node.incarnation);
  settings.age_of = [&store, &clock](const mqtt::BridgeReceipt& receipt) {
    return age_of_receipt(receipt, store.boots, clock);
  };
  settings.on_remote_time = [&store, &clock, floors](Instant asked_at, WallMillis time) {
    const auto waited = static_cast<WallMillis>((clock.now() - asked_at) / Millis{1});
    store.boots.date_boot(clock.store_now(), time + waited);
    floors->on_connected(clock.store_now() - waited, time);
  };
  settings.date_floor = [&clock, floors,
                         age_of = settings.age_of](const mqtt::BridgeReceipt& receipt) {
    return floors->on_sent(receipt, age_of(receipt), clock.store_now());
  };
}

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

std::vector<Bytes> bridged_states(const Config& config) {
  std::vector<Bytes> filters;
  for (const BridgeConfig& one : config.bridges) {
    std::vector<Bytes> incoming;
    bool sends_updates = false;
    for (const std::string& line : one.topics) {
      const TopicRule rule = *TopicRule::parse(line);
      const Bytes filter = rule.filter(Side::local);
      if (!filter.starts_with("$state/")) continue;
      if (rule.leads_from(Side::remote)) incoming.push_back(filter);
      sends_updates |=
          rule.leads_from(Side::local) && mqtt::filters_overlap(filter, "$state/+/update");
    }
    if (sends_updates) filters.insert(filters.end(), incoming.begin(), incoming.end());
  }
  return filters;
}

std::uint64_t loop_salt(const Config& config) {
  Bytes logins;
  for (const BridgeConfig& one : config.bridges) {
    std::ostringstream certificate;
    certificate << std::ifstream{one.certfile}.rdbuf();
    logins +=
        remote_id(one) + '\n' + one.remote_username + '\n' + one.psk_identity + certificate.str();
  }
  if (logins.empty()) return 0;
  const Bytes digest = hmac_sha256("loop", logins);
  return ByteReader{digest}.u64();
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
    BridgeSettings settings = settings_of(config, one, store.node.node, store.bridge_remains[i]);
    connect_clocks(settings, store, clock,
                   config.persistence_location + "/bridge-dates-" + std::to_string(i));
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
