// test/broker/sink/kafka/kafka_transactions_test.cpp
//
// Goal: destroying an exactly-once target in a transaction does not abort the process.
// Method: librdkafka's mock cluster. The library's main thread is slowed at each unlock, which
// widens the race between its request to add a partition and its termination.

#include "broker/sink/kafka/kafka_transactions.hpp"

#include <dlfcn.h>
#include <pthread.h>
#include <threads.h>

#include <array>
#include <atomic>
#include <thread>

#include <librdkafka/rdkafka.h>
#include <librdkafka/rdkafka_mock.h>
#include <catch2/catch.hpp>

namespace naru::broker::kafka_transactions_test {

std::atomic<bool> is_library_slow{false};

// Replaces the C library's function, which only librdkafka calls.
extern "C" int mtx_unlock(mtx_t* mutex) {
  static const auto unlock = reinterpret_cast<int (*)(mtx_t*)>(::dlsym(RTLD_NEXT, "mtx_unlock"));
  const int result = unlock(mutex);
  if (!is_library_slow) return result;
  std::array<char, 16> name{};
  ::pthread_getname_np(::pthread_self(), name.data(), name.size());
  if (BytesView{name.data()} == "rdk:main")
    std::this_thread::sleep_for(std::chrono::microseconds{300});
  return result;
}

struct Owner final : SinkTargetOwner {
  void on_target_ready(const std::vector<SinkPlace>& /*held*/) override { is_ready = true; }
  void on_target_failed(BytesView why) override { FAIL(why); }
  void on_target_trouble(BytesView /*why*/) override {}
  void on_target_away() override {}
  void on_delivered(SinkPlace /*place*/) override { ++delivered; }
  void on_refused(SinkPlace /*place*/, Refusal /*refusal*/, BytesView why) override { FAIL(why); }
  void on_told() override {}
  bool is_ready = false;
  int delivered = 0;
};

TEST_CASE("An exactly-once target can be destroyed while a transaction begins", "[kafka]") {
  rd_kafka_conf_t* const quiet = rd_kafka_conf_new();
  rd_kafka_conf_set(quiet, "log_level", "0", nullptr, 0);
  rd_kafka_t* const host = rd_kafka_new(RD_KAFKA_PRODUCER, quiet, nullptr, 0);
  rd_kafka_mock_cluster_t* const kafka = rd_kafka_mock_cluster_new(host, 1);
  rd_kafka_mock_topic_create(kafka, "out", 1, 1);
  const KafkaProperties properties{{"bootstrap.servers", rd_kafka_mock_cluster_bootstraps(kafka)}};
  SinkRecord record{"car", 1, storage::Message::make({})};
  record.topic = "out";
  for (int round = 0; round < 6; ++round) {
    boost::asio::io_context context;
    Owner owner;
    {
      KafkaTransactions target{context, owner, properties, {}, "sink"};
      while (!owner.is_ready) context.run_one();
      target.send({0, 1}, record);
      while (owner.delivered == 0) context.run_one();
      is_library_slow = true;
      target.send({0, 2}, record);
      context.poll();
      std::this_thread::sleep_for(std::chrono::microseconds{1400 + 300 * round});
    }
    is_library_slow = false;
    CHECK(owner.delivered == 1);
  }
  rd_kafka_mock_cluster_destroy(kafka);
  rd_kafka_destroy(host);
}

}  // namespace naru::broker::kafka_transactions_test
