// broker/sink/service/sink_service.hpp
//
// SinkService is the protocol of one kind of sink: how a record is encoded, and how a batch is sent
// and its response judged. ServiceTarget adds the batching, the retries and the threads.
//
// To add a kind, write a folder with a SinkService and its ServiceKind, and add that to the table
// in broker/config/sink_options.cpp.
#pragma once

#include <memory>
#include <span>

#include "broker/net/http_client/cancellation.hpp"
#include "broker/sink/batch_queue.hpp"
#include "broker/sink/service/service_setup.hpp"
#include "broker/sink/sink_record.hpp"

namespace naru::broker {

// What one blocking call of a service may use.
struct ServiceIo {
  HttpTransport& http;  // Adds the sink's credentials to each request.
  const Cancellation& cancellation;
};

struct ServiceTraits {
  Bytes target;  // Shown in the status and the log, so it holds no secret.
  BatchLimits limits;
  Bytes signs_as{};  // The AWS service name for signatures. Empty: requests are not signed.
  // Set if all parts of a record are one item, and so are stored together or not at all.
  bool keeps_records_whole = false;
  bool reads_fields = false;  // Set if payloads must be JSON.
};

class SinkService {
 public:
  virtual ~SinkService() = default;
  virtual ServiceTraits traits() const = 0;

  // Appends one part of a record to `out`. An error makes the record a dead letter. Runs on the
  // sink's thread, at the same time as the functions below.
  virtual Result<void> encode(SinkPlace place, const SinkRecord& record, Bytes& out) const = 0;

  // As in SinkTarget. These run on the sink's thread, too.
  virtual bool wants_samples() const { return false; }
  virtual void add_sample(SinkPlace, const SinkRecord&) {}

  // The other functions block, on worker threads. prepare() runs once, before the first batch.
  virtual Result<void> prepare(const ServiceIo&) { return {}; }
  // Sets the fate of each item that the service has accepted or rejected. The pending items come
  // again in the next call, without new ones. Calls overlap only if the kind has the option
  // `connections`.
  virtual BatchAttempt deliver(const ServiceIo& io, std::span<BatchItem> items) = 0;
  // Checks address, credentials and permissions without writing a record. Returns a sentence on
  // what was checked.
  virtual Result<Bytes> test(const ServiceIo& io) = 0;
};

struct ServiceKind {
  std::string_view name;
  ServiceOptions options;
  // Does no IO. The result may be used only if `setup` has no faults afterwards.
  std::unique_ptr<SinkService> (*make)(ServiceSetup& setup);
  // The defaults of the options with these names.
  std::string_view in_flight_records = "20000", in_flight_bytes = "16M";
};

template <class Service>
std::unique_ptr<SinkService> make_service(ServiceSetup& setup) {
  return std::make_unique<Service>(setup);
}

// ---- for services that speak HTTP ----

Bytes join_items(std::span<const BatchItem> items, BytesView open = {}, BytesView separator = {},
                 BytesView close = {});
BatchAttempt accept_all(std::span<BatchItem> items);
// 2xx delivers the items. A 4xx that concerns the body rejects the batch. All else is retried.
BatchAttempt judge_by_status(const HttpReply& reply, std::span<BatchItem> items);
// For a test that has sent an empty batch, which a service may accept or reject with 400.
Result<Bytes> judge_empty_batch(const HttpReply& reply);

}  // namespace naru::broker
