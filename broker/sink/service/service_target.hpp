// broker/sink/service/service_target.hpp
//
// ServiceTarget delivers a sink's records through a SinkService. It encodes each record on the
// sink's thread, queues it for the connection of its key, and runs each connection's blocking
// request on a worker thread.
//
// Lives on the sink's thread. Owned by SinkDriver. The destructor cancels the requests in flight
// and joins the workers. Bounded by SinkSettings.
#pragma once

#include <array>
#include <deque>
#include <optional>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>

#include "broker/sink/service/service_transport.hpp"
#include "broker/sink/service/sink_service.hpp"
#include "broker/sink/sink_target.hpp"

namespace naru::broker {

class ServiceTarget final : public SinkTarget {
 public:
  ServiceTarget(boost::asio::io_context& context, SinkTargetOwner& owner,
                const ServiceConfig& config, std::unique_ptr<SinkService> service);
  ~ServiceTarget() override;

  void send(SinkPlace place, const SinkRecord& record) override;
  bool wants_samples(LaneId lane) const override;
  void on_sample(SinkPlace place, const SinkRecord& record) override;
  void on_lanes(const std::vector<SinkLane>& lanes) override;
  void flush() override;

 private:
  struct Channel {
    BatchQueue queue;
    std::unique_ptr<ServiceTransport> transport;
  };

  // Runs work() on a worker, and then then(result) on the sink's thread unless this is gone.
  template <class Work, class Then>
  void run_blocking(Work work, Then then);
  void start_request(Channel& channel, std::vector<BatchItem> batch);
  void report(const std::vector<BatchItem>& items, Refusal refusal);
  void wake_at(Instant at);
  void on_timer();

  SinkTargetOwner& owner_;
  const std::unique_ptr<SinkService> service_;
  const bool keeps_records_whole_;
  Cancellation cancellation_;
  AwsCredentialCache credentials_;
  std::deque<Channel> channels_;
  std::array<std::uint64_t, cluster::lane_count> committed_{};
  struct Encoding {
    Bytes data;
    std::optional<Bytes> error;
  } encoding_;                    // The parts of the current record so far.
  std::vector<BatchItem> unfit_;  // Rejected by encode(), and not reported yet.
  boost::asio::steady_timer timer_;
  Instant wake_at_ = Instant::never();
  std::optional<Instant> run_began_;
  const std::shared_ptr<int> alive_ = std::make_shared<int>();  // For handlers that come late.
  boost::asio::thread_pool workers_;
};

// Runs SinkService::test() on the caller's thread.
Result<Bytes> test_service(const ServiceConfig& config, SinkService& service,
                           const Cancellation& cancellation);

}  // namespace naru::broker
