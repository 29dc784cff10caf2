// broker/sink/service/service_target.cpp
#include "broker/sink/service/service_target.hpp"

#include <algorithm>
#include <random>
#include <utility>

#include <boost/asio/post.hpp>

#include "broker/mqtt/routing/origin_node.hpp"

namespace naru::broker {
namespace {

constexpr Seconds collecting_report_interval{1};

}  // namespace

template <class Work, class Then>
void ServiceTarget::run_blocking(Work work, Then then) {
  boost::asio::post(workers_, [work = std::move(work), then, executor = timer_.get_executor(),
                               alive = std::weak_ptr{alive_}]() mutable {
    boost::asio::post(executor, [result = work(), then, alive]() mutable {
      if (!alive.expired()) then(std::move(result));
    });
  });
}

ServiceTarget::ServiceTarget(boost::asio::io_context& context, SinkTargetOwner& owner,
                             const ServiceConfig& config, std::unique_ptr<SinkService> service)
    : owner_(owner),
      service_(std::move(service)),
      keeps_records_whole_(service_->traits().keeps_records_whole),
      credentials_(aws_access_of(config), cancellation_),
      timer_(context),
      workers_(config.connections) {
  ServiceTraits traits = service_->traits();
  traits.limits.keeps_lane_order = keeps_records_whole_;  // Such a service stores DeliveryMarks.
  Rng rng{std::random_device{}()};
  for (std::uint32_t count = 0; count < config.connections; ++count) {
    channels_.push_back(
        {{traits.limits, rng.fork()},
         std::make_unique<ServiceTransport>(config, traits.signs_as, credentials_, cancellation_)});
  }
  run_blocking(
      [this, http = channels_.front().transport.get()] {
        return service_->prepare({*http, cancellation_});
      },
      [this](const Result<void>& prepared) {
        prepared ? owner_.on_target_ready({}) : owner_.on_target_failed(prepared.error().text);
        owner_.on_told();
      });
}

ServiceTarget::~ServiceTarget() {
  cancellation_.cancel();
  workers_.join();
}

void ServiceTarget::send(SinkPlace place, const SinkRecord& record) {
  const auto encoded = service_->encode(place, record, encoding_.data);
  if (!encoded) encoding_.error = encoded.error().text;
  if (keeps_records_whole_ && record.part != record.parts) return;

  const storage::MessageView& message = record.message->view();
  BatchItem item{.place = place,
                 .parts = keeps_records_whole_ ? record.parts : 1,
                 .key_hash = std::hash<Bytes>{}(record.key),
                 .origin = message.origin.node & origin_node_mask,
                 .run = record.run,
                 .received_at = message.stamp.received_at,
                 .committed = committed_.at(place.lane),
                 .data = encoding_.data};  // A copy has no spare capacity.
  encoding_.data.clear();
  if (auto error = std::exchange(encoding_.error, {})) {
    unfit_.emplace_back(std::move(item)).reject(std::move(*error));
    return wake_at({});
  }
  BatchQueue& queue = channels_[static_cast<std::size_t>(item.key_hash % channels_.size())].queue;
  // Records come in runs, which on_timer() ends. The clock is read once for each run.
  if (!run_began_) run_began_ = SystemClock{}.now();
  queue.add(std::move(item), *run_began_);
  wake_at({});
}

bool ServiceTarget::wants_samples(LaneId lane) const {
  return committed_.at(lane) == 0 && service_->wants_samples();
}

void ServiceTarget::on_sample(SinkPlace place, const SinkRecord& record) {
  service_->add_sample(place, record);
}

void ServiceTarget::on_lanes(const std::vector<SinkLane>& lanes) {
  for (const SinkLane& lane : lanes) committed_.at(lane.lane) = lane.next;
}

void ServiceTarget::flush() {
  const Instant now = SystemClock{}.now();
  for (Channel& channel : channels_) {
    channel.queue.flush(now);
    wake_at(channel.queue.deadline());
  }
}

void ServiceTarget::wake_at(Instant at) {
  if (at >= wake_at_) return;
  wake_at_ = at;
  timer_.expires_after(std::max(Duration{0}, at - SystemClock{}.now()));
  timer_.async_wait([this, alive = std::weak_ptr{alive_}](const boost::system::error_code& error) {
    if (!error && !alive.expired()) on_timer();
  });
}

void ServiceTarget::on_timer() {
  wake_at_ = Instant::never();
  run_began_.reset();
  // The owner learns of a rejection before a later record is sent, because it may have to stall.
  if (!unfit_.empty()) return report(std::exchange(unfit_, {}), Refusal::invalid);
  const Instant now = SystemClock{}.now();
  bool is_sending = false;
  Instant deadline = Instant::never();
  for (Channel& channel : channels_) {
    std::vector<BatchItem> batch = channel.queue.next(now);
    if (!batch.empty()) start_request(channel, std::move(batch));
    is_sending = is_sending || channel.queue.is_sending();
    deadline = std::min(deadline, channel.queue.deadline());
  }
  if (deadline == Instant::never()) return;
  wake_at(std::min(deadline, now + collecting_report_interval));
  if (!is_sending) owner_.on_target_collecting();
}

void ServiceTarget::start_request(Channel& channel, std::vector<BatchItem> batch) {
  using Outcome = std::pair<std::vector<BatchItem>, BatchAttempt>;
  run_blocking(
      [this, http = channel.transport.get(), batch = std::move(batch)]() mutable {
        BatchAttempt attempt = service_->deliver({*http, cancellation_}, batch);
        http->add_asked_wait(attempt);
        return Outcome{std::move(batch), std::move(attempt)};
      },
      [this, &channel](Outcome outcome) {
        const BatchAttempt& attempt = outcome.second;
        if (!attempt.error.empty() && !attempt.is_rejected) owner_.on_target_trouble(attempt.error);
        report(channel.queue.on_attempt(std::move(outcome.first), attempt, SystemClock{}.now()),
               Refusal::unfit);
      });
}

void ServiceTarget::report(const std::vector<BatchItem>& items, Refusal refusal) {
  for (const BatchItem& item : items) {
    SinkPlace place = item.place;  // Of the item's last part.
    for (std::uint32_t left = item.parts; left != 0; --left, --place.part) {
      if (item.fate == BatchItem::Fate::delivered) {
        owner_.on_delivered(place);
      } else {
        owner_.on_refused(place, refusal, item.data);
      }
    }
  }
  wake_at({});
  owner_.on_told();  // This may destroy the target.
}

Result<Bytes> test_service(const ServiceConfig& config, SinkService& service,
                           const Cancellation& cancellation) {
  AwsCredentialCache credentials{aws_access_of(config), cancellation};
  ServiceTransport http{config, service.traits().signs_as, credentials, cancellation};
  return service.test({http, cancellation});
}

}  // namespace naru::broker
