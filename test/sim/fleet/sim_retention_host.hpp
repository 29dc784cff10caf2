// test/sim/fleet/sim_retention_host.hpp
//
// SimRetentionHost lets the real StreamKeeper run on a simulated node. A background read happens
// as a whole, in one of the following steps.
//
// One for each run of a node.
#pragma once

#include "broker/services/streams/stream_bytes.hpp"
#include "broker/shard/retention/retention_host.hpp"
#include "test/sim/fleet/world.hpp"

namespace naru::test {

class SimRetentionHost final : public broker::RetentionHost {
 public:
  explicit SimRetentionHost(Server& server) : server_(server) {}

  void run_read() {
    server_.world.count("reads for retention");
    std::exchange(read_, nullptr)();
  }
  // Returns the time at which the other nodes last answered, or never while they are being asked.
  Instant answered_at() const { return questions_ != 0 ? Instant::never() : answered_at_; }

  std::size_t shards() const override { return server_.node()->shards(); }
  void post(std::size_t shard, std::function<void(broker::ShardCore&)> work) override {
    server_.node()->post(static_cast<std::uint16_t>(shard), std::move(work));
  }
  void ask_bytes(Bytes stream, broker::LaneSet lanes,
                 std::function<void(std::uint64_t)> then) override {
    ++questions_;
    server_.api().spawn(ask(std::move(stream), lanes, std::move(then)));
  }
  void run_exclusively(const std::function<void()>& work) override { work(); }

  void start_reading(std::function<void()> work) override { read_ = std::move(work); }
  bool is_reading() const override { return read_ != nullptr; }
  void cancel_reading() override { read_ = nullptr; }

  bool is_cancelled() const override { return false; }
  Instant now() const override { return server_.world.now(); }
  // A simulated disk fails no read.
  void log_failed_read(BytesView stream, broker::LaneId, const Error& error) override {
    server_.world.fail(server_.name + " cannot read " + Bytes{stream} + ": " + error.text);
  }

 private:
  // `then` shares this host, which therefore outlives the coroutine.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
  broker::awaitable<void> ask(Bytes stream, broker::LaneSet lanes,
                              std::function<void(std::uint64_t)> then) {
    const std::uint64_t bytes =
        co_await broker::ask_stream_bytes(&server_.api(), std::move(stream), lanes);
    --questions_;
    answered_at_ = now();
    then(bytes);
  }

  Server& server_;
  std::function<void()> read_;
  std::size_t questions_ = 0;
  Instant answered_at_;
};

}  // namespace naru::test
