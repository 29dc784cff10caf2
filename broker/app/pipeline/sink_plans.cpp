// broker/app/pipeline/sink_plans.cpp
#include "broker/app/pipeline/sink_plans.hpp"

#include <algorithm>

#include "broker/config/config.hpp"
#include "broker/mqtt/bridge_path.hpp"
#include "broker/sink/kafka/kafka_target.hpp"
#include "broker/sink/kafka/kafka_transactions.hpp"
#include "broker/sink/service/service_target.hpp"

namespace naru::broker {
namespace {

using boost::asio::io_context;

// The target of a sink that this node refuses to run. It never becomes ready.
struct RefusedTarget final : SinkTarget {
  void send(SinkPlace, const SinkRecord&) override {}
};

SinkSettings settings_of(const SinkConfig& one) {
  SinkSettings settings;
  settings.records_max = one.in_flight_records;
  settings.bytes_max = one.in_flight_bytes;
  settings.is_atomic = one.exactly_once;
  // A dead letter of a dead letter would come by here again.
  const bool may_bury = one.from != dead_letter_stream;
  settings.buries_unfit = may_bury && one.refused_record != UnfitRecord::stall;
  settings.screens_rejections = one.refused_record == UnfitRecord::dead_letter;
  settings.buries_homeless = may_bury && one.missing_topic == UnfitRecord::dead_letter;
  return settings;
}

// What a sink of this name has written is its own only while node, store and stream are the same.
std::string name_of_writer(const SinkConfig& one, std::uint64_t node) {
  return one.name + "@" + one.from + "-" + mqtt::node_text(node);
}

SinkLink::MakeTarget kafka_maker(const SinkConfig& one, std::uint64_t node) {
  return
      [properties = kafka_properties(one), id = "naru-" + name_of_writer(one, node),
       exactly_once = one.exactly_once](io_context& context, SinkTargetOwner& owner,
                                        const SinkBatches& batches) -> std::unique_ptr<SinkTarget> {
        if (!exactly_once)
          return std::make_unique<KafkaTarget>(context, owner, properties, batches);
        return std::make_unique<KafkaTransactions>(context, owner, properties, batches, id);
      };
}

// A device's trace context goes along by the names that W3C gives it.
SinkRecords kafka_records(const SinkConfig& one) {
  std::vector<std::string> lines = {"traceparent ${property('traceparent')}",
                                    "tracestate ${property('tracestate')}"};
  std::ranges::copy(one.headers, std::back_inserter(lines));
  std::vector<SinkHeader> headers;
  TextFault none;  // Checked with the configuration.
  for (const std::string& line : lines) {
    if (auto header = SinkHeader::parse(line, none)) headers.push_back(std::move(*header));
  }
  return SinkRecords{KeyTemplate::parse(one.topic).value(), std::move(headers)};
}

void fit_to_service(SinkLink::Plan& plan, const ServiceTraits& traits) {
  plan.target = traits.target;
  plan.settings.keeps_requests = traits.limits.has_idempotency_key;
  plan.settings.keeps_records_whole = traits.keeps_records_whole;
  // The rest is for the bodies of requests, which hold the records a second time.
  plan.settings.bytes_max -= plan.settings.bytes_max / 3;
  // Short turns mix the keys of many lanes, but decompress the store's blocks more than once.
  constexpr std::uint64_t mixing_turn_records = 256;
  if (traits.limits.one_per_key) plan.settings.turn_records = mixing_turn_records;
}

// Without replication, a member that returns continues its own files, to write each record once.
OrphanParts::MayAdopt adoption_of(const SinkNode& node) {
  if (!node.is_member) return {};
  return [node](std::string_view writer) { return node.is_replicated || !node.is_member(writer); };
}

}  // namespace

FileSettings file_settings(const SinkConfig& one, const SinkNode& node) {
  return {one.directory,
          one.partition,
          name_of_writer(one, node.id),
          one.rotate_after,
          one.rotate_size,
          one.file_compression,
          make_format(one).value(),
          adoption_of(node),
          one.json_fields == PayloadFields::safe};
}

SinkLink::Plan plan_of(const SinkConfig& one, const SinkNode& node) {
  SinkLink::Plan plan{{.identity = {one.name, one.from},
                       .kind = std::string{kind_of(one).name},
                       .target = {},
                       .settings = settings_of(one),
                       .records = SinkRecords{std::nullopt}}};
  if (one.start_at == SinkStart::latest) plan.skips_before = SystemClock{}.wall();
  if (!one.refusal.empty()) {
    plan.make_target = [](io_context&, SinkTargetOwner&, const SinkBatches&) {
      return std::make_unique<RefusedTarget>();
    };
    return plan;
  }
  switch (one.kind) {
    case SinkKind::kafka:
      plan.target = one.brokers;
      plan.records = kafka_records(one);
      plan.make_target = kafka_maker(one, node.id);
      if (!node.is_replicated || !one.exactly_once) break;
      plan.fenced_writer = node.id;
      plan.make_former = [one = std::make_shared<SinkConfig>(one)](
                             io_context& context, SinkTargetOwner& owner, std::uint64_t former) {
        return kafka_maker(*one, former)(context, owner, {});
      };
      break;
    case SinkKind::file:
      plan.target = one.directory;
      plan.settings.keeps_records_whole = true;
      plan.make_target = [settings = file_settings(one, node)](
                             io_context& context, SinkTargetOwner& owner, const SinkBatches&) {
        return std::make_unique<FileTarget>(context, owner, settings);
      };
      break;
    case SinkKind::service:
      fit_to_service(plan, make_service_of(one)->traits());
      plan.make_target = [one = std::make_shared<SinkConfig>(one)](
                             io_context& context, SinkTargetOwner& owner, const SinkBatches&) {
        return std::make_unique<ServiceTarget>(context, owner, one->service, make_service_of(*one));
      };
      break;
  }
  return plan;
}

}  // namespace naru::broker
