#include "broker/sink/kafka/kafka_client.hpp"

#include <netdb.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <array>

#include <librdkafka/rdkafka.h>
#include <boost/asio/post.hpp>

#include "broker/net/aws/msk_login.hpp"
#include "broker/sink/kafka/kafka_fetch_watch.hpp"
#include "broker/sink/kafka/kafka_scram.hpp"
#include "broker/sink/kafka/kafka_token.hpp"
#include "broker/sink/kafka/kafka_topic_ids.hpp"
#include "broker/text/host_pattern.hpp"
#include "storage/base/check.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace asio = boost::asio;
using boost::system::error_code;
using Role = KafkaClient::Role;

namespace {

constexpr int look_ms_most = 1'600;
constexpr std::string_view permitted_broker_key = "naru.permitted.broker";

// What the operator's options do not change.
constexpr std::pair<const char*, const char*> fixed_properties[] = {
    {"client.id", "naru"},
    {"topic.metadata.refresh.interval.ms", "10000"},  // How long one that is made is not seen.
    {"reconnect.backoff.max.ms", "2000"},
    {"socket.nagle.disable", "true"},
    {"socket.keepalive.enable", "true"},
};
constexpr std::pair<const char*, const char*> fixed_of_producers[] = {
    {"acks", "all"},
    {"enable.idempotence", "true"},
    {"message.timeout.ms", "0"},
    {"queue.buffering.max.messages", "10000000"},  // SinkCore bounds them.
    {"queue.buffering.max.kbytes", "2147483647"},
    {"linger.ms", "5"},
    {"topic.metadata.propagation.max.ms", "3000"},  // How long a topic may seem to be missing.
};
constexpr std::pair<const char*, const char*> fixed_of_consumers[] = {
    {"enable.auto.commit", "false"},        // Publishes are stored first.
    {"enable.auto.offset.store", "false"},  // The same.
    {"auto.offset.reset", "earliest"},      // Of a group that is new.
    {"isolation.level", "read_committed"},  // Nothing that was taken back.
    {"enable.partition.eof", "true"},       // Reports offsets that hold no record.
};

KafkaClientOwner& owner_of(void* opaque) {
  return static_cast<KafkaClient::CallbackContext*>(opaque)->owner;
}

int resolve_permitted_broker(const char* host, const char* port, const addrinfo* hints,
                             addrinfo** addresses, void* opaque) {
  if (host == nullptr) {  // This is how librdkafka frees a result.
    ::freeaddrinfo(*addresses);
    return 0;
  }
  for (const auto& pattern :
       static_cast<KafkaClient::CallbackContext*>(opaque)->permitted_brokers) {
    if (matches_host(pattern, host, port)) return ::getaddrinfo(host, port, hints, addresses);
  }
  errno = EACCES;
  return EAI_SYSTEM;
}

void write_log(const rd_kafka_t* client, int level, const char* facility, const char* text) {
  constexpr int debug_level = 7;
  if (undo_topic_id_change(text)) {
    static_cast<KafkaClient::CallbackContext*>(rd_kafka_opaque(client))->on_topic_recreated();
  }
  if (level == debug_level) return;
  log(Severity::debug, "kafka_client", {{"what", facility}, {"text", text}});
}

// Adds the cause that Kafka's answer to a failed SCRAM login does not name.
std::string explain_error(rd_kafka_t* client, int code, const char* why) {
  if (code != RD_KAFKA_RESP_ERR__AUTHENTICATION) return why;
  std::array<char, 32> mechanism{};
  std::size_t size = mechanism.size();
  rd_kafka_conf_get(rd_kafka_conf(client), "sasl.mechanisms", mechanism.data(), &size);
  const std::string defect = describe_scram_defect();
  if (defect.empty() || !std::string_view{mechanism.data()}.starts_with("SCRAM")) return why;
  return std::string{why} + "; " + defect;
}

void on_error(rd_kafka_t* client, int code, const char* why, void* opaque) {
  // Its text only counts the brokers. It would replace the cause, such as a failed login.
  if (code == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) return owner_of(opaque).on_alone();
  if (code != RD_KAFKA_RESP_ERR__FATAL) {
    return owner_of(opaque).on_trouble(explain_error(client, code, why));
  }
  std::array<char, 512> text{};
  const rd_kafka_resp_err_t cause = rd_kafka_fatal_error(client, text.data(), text.size());
  owner_of(opaque).on_fatal(cause, text.data());
}

void on_report(rd_kafka_t*, const rd_kafka_message_t* message, void* opaque) {
  owner_of(opaque).on_report(*message);
}

void on_assignment(rd_kafka_t*, rd_kafka_resp_err_t code, rd_kafka_topic_partition_list_t* of,
                   void* opaque) {
  owner_of(opaque).on_assignment(code == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS, *of);
}

KafkaToken obtain_token(const std::string& config) {
  const auto access = decode_msk_login(config);
  if (!access) return read_kafka_token(config);
  const auto token = fetch_msk_token(*access);
  if (!token) return {{}, {}, 0, token.error().text};
  return {token->text, "naru", static_cast<std::int64_t>(token->expires_at), {}};
}

void show_token(rd_kafka_t* client, const char* config, void*) {
  const KafkaToken token = obtain_token(config == nullptr ? "" : config);
  std::array<char, 512> why{};
  if (!token.fault.empty()) {
    rd_kafka_oauthbearer_set_token_failure(client, token.fault.c_str());
  } else if (rd_kafka_oauthbearer_set_token(client, token.text.c_str(), token.ends_at,
                                            token.subject.c_str(), nullptr, 0, why.data(),
                                            why.size()) != RD_KAFKA_RESP_ERR_NO_ERROR) {
    rd_kafka_oauthbearer_set_token_failure(client, why.data());
  }
}

using Conf = std::unique_ptr<rd_kafka_conf_t, decltype(&rd_kafka_conf_destroy)>;

Conf make_conf(const KafkaProperties& properties, Role role, std::string& fault) {
  Conf conf{rd_kafka_conf_new(), rd_kafka_conf_destroy};
  std::array<char, 512> why{};
  const auto set = [&](const char* key, const char* value) {
    const auto outcome = rd_kafka_conf_set(conf.get(), key, value, why.data(), why.size());
    if (outcome != RD_KAFKA_CONF_OK && fault.empty()) fault = why.data();
  };
  rd_kafka_conf_set_log_cb(conf.get(), &write_log);
  rd_kafka_conf_set_oauthbearer_token_refresh_cb(conf.get(), &show_token);
  for (const auto& [key, value] : fixed_properties) set(key, value);
  if (pins_topic_ids()) set("debug", "metadata");
  if (role == Role::producer) {
    for (const auto& [key, value] : fixed_of_producers) set(key, value);
  } else {
    for (const auto& [key, value] : fixed_of_consumers) set(key, value);
  }
  for (const auto& [key, value] : properties) {
    if (key != permitted_broker_key) set(key.c_str(), value.c_str());
  }
  return conf;
}

rd_kafka_t* make_client(Conf conf, Role role, std::string& fault, bool has_interceptor = false) {
  // Before 2.13, a failure frees the interceptors, and destroying the conf would free them again.
  constexpr int keeps_interceptors_from = 0x020d0000;
  std::array<char, 512> why{};
  const auto type = role == Role::producer ? RD_KAFKA_PRODUCER : RD_KAFKA_CONSUMER;
  rd_kafka_t* const client = rd_kafka_new(type, conf.get(), why.data(), why.size());
  if (client == nullptr) fault = why.data();
  if (client != nullptr || (has_interceptor && rd_kafka_version() < keeps_interceptors_from))
    static_cast<void>(conf.release());
  return client;
}

}  // namespace

std::string fault_of(KafkaProperties properties, Role role) {
  std::erase_if(properties, [](const auto& each) { return each.first == "bootstrap.servers"; });
  std::string fault;
  Conf conf = make_conf(properties, role, fault);
  if (!fault.empty()) return fault;
  rd_kafka_t* const client = make_client(std::move(conf), role, fault);
  if (client != nullptr) rd_kafka_destroy(client);
  return fault;
}

KafkaClient::KafkaClient(asio::io_context& context, KafkaClientOwner& owner, Role role,
                         const KafkaProperties& properties, KafkaFetchWatch* watch)
    : owner_(owner), events_(context, ::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)), timer_(context) {
  Conf conf = make_conf(properties, role, fault_);
  for (const auto& [key, value] : properties) {
    if (key == permitted_broker_key) callbacks_.permitted_brokers.push_back(value);
  }
  if (!callbacks_.permitted_brokers.empty())
    rd_kafka_conf_set_resolve_cb(conf.get(), &resolve_permitted_broker);
  callbacks_.on_topic_recreated = [this, &context] {
    asio::post(context, [this, alive = std::weak_ptr{alive_}] {
      if (alive.expired()) return;
      owner_.on_fatal(RD_KAFKA_RESP_ERR__FATAL, "a Kafka topic was recreated; reconnecting");
      owner_.on_events();
    });
  };
  rd_kafka_conf_set_opaque(conf.get(), &callbacks_);
  rd_kafka_conf_set_error_cb(conf.get(), &on_error);
  if (role == Role::producer) {
    rd_kafka_conf_set_dr_msg_cb(conf.get(), &on_report);
    partitioner_.install(rd_kafka_conf_get_default_topic_conf(conf.get()));
  } else {
    rd_kafka_conf_set_rebalance_cb(conf.get(), &on_assignment);
  }
  if (watch != nullptr) watch->install(*conf);
  client_ = make_client(std::move(conf), role, fault_, watch != nullptr);
  if (client_ == nullptr) return;
  if (role == Role::consumer) rd_kafka_poll_set_consumer(client_);
  rd_kafka_queue_t* const queue = role == Role::producer ? rd_kafka_queue_get_main(client_)
                                                         : rd_kafka_queue_get_consumer(client_);
  constexpr std::uint64_t one = 1;
  rd_kafka_queue_io_event_enable(queue, events_.native_handle(), &one, sizeof one);
  rd_kafka_queue_destroy(queue);
  wait_for_events();
  look_again();  // What it asks for at the very start, such as a token, has woken nobody.
}

KafkaClient::~KafkaClient() {
  if (client_ == nullptr) return;
  if (rd_kafka_type(client_) == RD_KAFKA_PRODUCER) {
    rd_kafka_purge(client_, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT |
                                RD_KAFKA_PURGE_F_NON_BLOCKING);
  }
  // To leave a group takes an answer, which may never come.
  rd_kafka_destroy_flags(client_, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
}

void KafkaClient::wait_for_events() {
  events_.async_wait(asio::posix::stream_descriptor::wait_read,
                     [this, alive = std::weak_ptr{alive_}](const error_code& error) {
                       if (error || alive.expired()) return;
                       std::uint64_t count = 0;
                       const ssize_t read = ::read(events_.native_handle(), &count, sizeof count);
                       NARU_CHECK(read > 0 || errno == EAGAIN);
                       wait_for_events();
                       owner_.on_events();
                     });
}

void KafkaClient::poll() {
  if (client_ == nullptr) return;
  if (rd_kafka_type(client_) == RD_KAFKA_PRODUCER) return void(rd_kafka_poll(client_, 0));
  while (rd_kafka_message_t* const none = rd_kafka_consumer_poll(client_, 0)) {
    rd_kafka_message_destroy(none);
  }
}

void KafkaClient::look_again(Duration after) {
  timer_.expires_after(after);
  timer_.async_wait([this, alive = std::weak_ptr{alive_}](const error_code& error) {
    if (!error && !alive.expired()) owner_.on_events();
  });
}

bool KafkaClient::reaches_cluster() {
  const rd_kafka_metadata_t* told = nullptr;
  if (rd_kafka_metadata(client_, 0, nullptr, &told, look_ms_) != RD_KAFKA_RESP_ERR_NO_ERROR) {
    look_ms_ = std::min(2 * look_ms_, look_ms_most);
    return false;
  }
  rd_kafka_metadata_destroy(told);
  return true;
}

}  // namespace naru::broker
