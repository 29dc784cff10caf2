// test/broker/sink/kafka/kafka_consumer_test.cpp
#include "broker/sink/kafka/kafka_consumer.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::kafka_consumer_test {

struct SilentOwner final : KafkaClientOwner {
  void on_events() override {}
  void on_trouble(BytesView) override {}
  void on_fatal(int, BytesView) override {}
};

TEST_CASE("A consumer whose CA file is gone reports that, and frees nothing twice", "[kafka]") {
  boost::asio::io_context context;
  SilentOwner owner;
  const KafkaProperties properties{
      {"group.id", "g"}, {"security.protocol", "ssl"}, {"ssl.ca.location", "/nonexistent/ca.crt"}};
  KafkaConsumer consumer{context, owner, properties, "orders"};
  CHECK(consumer.client().get() == nullptr);
  CHECK(consumer.client().fault().contains("ssl.ca.location"));
}

}  // namespace naru::broker::kafka_consumer_test
