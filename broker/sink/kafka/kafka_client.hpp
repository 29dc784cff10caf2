// broker/sink/kafka/kafka_client.hpp
//
// KafkaClient is one client of librdkafka, a producer or a consumer, whose callbacks come on our
// thread.
//
// Edge. Lives on the thread of its context; librdkafka has threads of its own and wakes us by a
// descriptor. Owned by a target or a source, which it tells of everything and which outlives it.
// Bounded by what its owner lets be under way.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/steady_timer.hpp>

#include "broker/sink/kafka/kafka_partitioner.hpp"
#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

struct rd_kafka_s;
struct rd_kafka_message_s;
struct rd_kafka_topic_partition_list_s;

namespace naru::broker {

// Keys and values as librdkafka names them. Of sasl.oauthbearer.config the value is a file: the
// token in it is shown to the brokers, and read again before it expires. Or it is the text of
// encode_msk_login().
// naru.permitted.broker is ours, and repeats: the client connects only to these host patterns.
using KafkaProperties = std::vector<std::pair<std::string, std::string>>;

class KafkaFetchWatch;

class KafkaClientOwner {
 public:
  virtual ~KafkaClientOwner() = default;
  virtual void on_events() = 0;  // poll() has something, or look_again() was asked for.
  virtual void on_trouble(BytesView why) = 0;  // It goes on trying.
  virtual void on_alone() {}                   // No broker is connected, perhaps for want of work.
  virtual void on_fatal(int code, BytesView why) = 0;
  virtual void on_report(const rd_kafka_message_s&) {}  // Of a record that was produced.
  // Partitions are given to us, or taken away.
  virtual void on_assignment(bool, rd_kafka_topic_partition_list_s&) {}
};

class KafkaClient {
 public:
  enum class Role : std::uint8_t { producer, consumer };
  // What librdkafka passes to the callbacks. Its threads read it, so it does not change.
  struct CallbackContext {
    KafkaClientOwner& owner;
    std::vector<std::string> permitted_brokers;
    std::function<void()> on_topic_recreated;
  };

  KafkaClient(boost::asio::io_context& context, KafkaClientOwner& owner, Role role,
              const KafkaProperties& properties, KafkaFetchWatch* watch = nullptr);
  ~KafkaClient();
  KafkaClient(const KafkaClient&) = delete;
  KafkaClient& operator=(const KafkaClient&) = delete;

  rd_kafka_s* get() const { return client_; }  // Null: fault() says why.
  const std::string& fault() const { return fault_; }
  const KafkaPartitioner& partitioner() const { return partitioner_; }
  // Calls what waits of the owner's, but for on_events(). Not for one that reads topics.
  void poll();
  void look_again(Duration after = Duration{0});
  // Whether a broker answers. Waits for it; where there was no answer, twice as long the next time,
  // up to 1.6 s, since some are far away.
  bool reaches_cluster();

 private:
  void wait_for_events();

  KafkaClientOwner& owner_;
  CallbackContext callbacks_{owner_, {}, {}};
  boost::asio::posix::stream_descriptor events_;
  boost::asio::steady_timer timer_;
  KafkaPartitioner partitioner_;
  rd_kafka_s* client_ = nullptr;
  std::string fault_;
  int look_ms_ = 100;
  const std::shared_ptr<int> alive_ = std::make_shared<int>();  // For handlers that come late.
};

// What librdkafka says to them, without calling anybody; empty: nothing.
std::string fault_of(KafkaProperties properties, KafkaClient::Role role);

}  // namespace naru::broker
