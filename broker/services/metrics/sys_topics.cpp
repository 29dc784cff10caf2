#include "broker/services/metrics/sys_topics.hpp"

#include <algorithm>
#include <cmath>
#include <cstdio>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "broker/services/metrics/counters.hpp"
#include "broker/services/metrics/scrape.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

namespace {

using C = ShardCounters;
using N = NodeStats;

constexpr std::string_view root = "$SYS/broker/";

// clang-format off
struct NodeTopic {
  std::uint64_t N::*member;
  std::string_view topic;
};
constexpr NodeTopic node_topics[] = {
  {&N::subscriptions, "subscriptions/count"},
  {&N::retained,      "retained messages/count"},
  {&N::queued,        "store/messages/count"},
  {&N::queued_bytes,  "store/messages/bytes"},
  {&N::queued,        "messages/stored"},
  {&N::memory_used,   "heap/current"},
  {&N::problems,      "problems"},
};

template <auto... members>
std::uint64_t sum_of(const C& counters) { return ((counters.*members) + ...); }

struct CounterTopic {
  std::uint64_t (*count)(const C&);
  std::string_view topic;  // Empty: only its rates are published.
  std::string_view load;   // Where its rates stand; empty: nowhere.
};
constexpr CounterTopic counter_topics[] = {
  {sum_of<&C::packets_in>,        "messages/received",         "load/messages/received"},
  {sum_of<&C::control_packets_out, &C::deliveries_out>, "messages/sent", "load/messages/sent"},
  {sum_of<&C::publishes_in>,      "publish/messages/received", "load/publish/received"},
  {sum_of<&C::deliveries_out>,    "publish/messages/sent",     "load/publish/sent"},
  {dropped_messages,              "publish/messages/dropped",  "load/publish/dropped"},
  {sum_of<&C::payload_bytes_in>,  "publish/bytes/received",    ""},
  {sum_of<&C::payload_bytes_out>, "publish/bytes/sent",        ""},
  {sum_of<&C::bytes_in>,          "bytes/received",            "load/bytes/received"},
  {sum_of<&C::socket_bytes_out>,  "bytes/sent",                "load/bytes/sent"},
  {sum_of<&C::connects>,          "clients/accepted",          "load/connections"},
  {sum_of<&C::expired_sessions>,  "clients/expired",           ""},
  {sum_of<&C::sockets>,           "",                          "load/sockets"},
};
static_assert(std::size(counter_topics) == SysTopics::loads);

struct Span {
  double minutes;
  std::string_view name;
};
constexpr std::array<Span, SysTopics::spans> spans{{{1, "1min"}, {5, "5min"}, {15, "15min"}}};
// clang-format on

Bytes two_places(double value) {
  char text[40];
  const int size = std::snprintf(text, sizeof text, "%.2f", value);
  return {text, static_cast<std::size_t>(size)};
}

class List {
 public:
  void add(std::string_view topic, Bytes value) {
    topics.push_back({Bytes{root}.append(topic), std::move(value)});
  }
  void add(std::string_view topic, std::uint64_t value) { add(topic, std::to_string(value)); }
  std::vector<BrokerTopic> topics;
};

void add_clients(List& list, const Scrape& scrape, std::uint64_t& peak) {
  const std::uint64_t connected = scrape.counters.connects - scrape.counters.disconnects;
  const std::uint64_t away = scrape.node.sessions - scrape.node.sessions_connected;
  list.add("clients/connected", connected);
  list.add("clients/active", connected);
  list.add("clients/disconnected", away);
  list.add("clients/inactive", away);
  list.add("clients/total", connected + away);
  peak = std::max(peak, connected + away);
  list.add("clients/maximum", peak);
}

awaitable<void> tell_sys_topics(Control* control, Duration interval) {
  boost::asio::steady_timer timer{co_await boost::asio::this_coro::executor};
  SysTopics topics;
  Duration elapsed{0};
  while (true) {
    auto gathering = gather_scrape(control);
    const Scrape scrape = co_await std::move(gathering);
    auto telling = control->run(
        0, [news = topics.update(scrape, elapsed)](ShardCore& core) { core.tell(news); });
    co_await std::move(telling);
    timer.expires_after(interval);
    elapsed = interval;
    auto waiting = timer.async_wait(boost::asio::use_awaitable);
    co_await std::move(waiting);
  }
}

}  // namespace

std::vector<BrokerTopic> SysTopics::update(const Scrape& scrape, Duration elapsed) {
  List list;
  list.add("version", "naru version " + scrape.version);
  list.add("uptime", std::to_string(scrape.node.uptime) + " seconds");
  add_clients(list, scrape, clients_peak_);
  memory_peak_ = std::max(memory_peak_, scrape.node.memory_used);
  list.add("heap/maximum", memory_peak_);
  for (const NodeTopic& row : node_topics) list.add(row.topic, scrape.node.*row.member);

  const double minutes = std::chrono::duration<double, std::ratio<60>>{elapsed}.count();
  for (std::size_t i = 0; i < loads; ++i) {
    const CounterTopic& row = counter_topics[i];
    const std::uint64_t count = row.count(scrape.counters);
    if (!row.topic.empty()) list.add(row.topic, count);
    if (row.load.empty()) continue;
    const std::uint64_t risen = count - std::exchange(counted_[i], count);
    for (std::size_t span = 0; span < spans && minutes > 0; ++span) {
      const double rate = static_cast<double>(risen) / minutes;
      double& average = per_minute_[i][span];
      average = rate + std::exp(-minutes / broker::spans[span].minutes) * (average - rate);
    }
    for (std::size_t span = 0; span < spans; ++span) {
      list.add(Bytes{row.load}.append("/").append(broker::spans[span].name),
               two_places(per_minute_[i][span]));
    }
  }
  return std::move(list.topics);
}

void start_sys_topics(boost::asio::io_context& first, Control* control, Duration interval) {
  boost::asio::co_spawn(first, tell_sys_topics(control, interval), boost::asio::detached);
}

}  // namespace naru::broker
