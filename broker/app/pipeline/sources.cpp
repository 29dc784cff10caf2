#include "broker/app/pipeline/sources.hpp"

#include <algorithm>
#include <random>
#include <utility>

#include <nlohmann/json.hpp>

#include "broker/mqtt/bridge_path.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/session/publish/publisher.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/json/exact_json.hpp"
#include "broker/text/json/json_fault.hpp"
#include "broker/text/take_prefix.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

namespace {

constexpr std::size_t beside_payload = 512;  // What a packet has beside topic and payload, at most.

SourceLink::Plan plan_of(const SourceConfig& one, const Config& config, std::uint64_t node) {
  SourceLink::Plan plan;
  plan.name = one.name;
  plan.from = one.from;
  plan.to = one.commands ? "commands" : one.to;
  plan.address = one.brokers;
  plan.properties = kafka_properties(one, mqtt::node_text(node));
  TextFault none;  // Checked with the configuration.
  if (!one.commands) plan.topic = SourceTopic::parse(one.to, none);
  plan.qos = one.qos;
  plan.retain = one.retain;
  plan.expires_after = one.expires_after;
  plan.payload_max = config.max_packet_size -
                     std::min<std::size_t>(config.max_packet_size, key_size_max + beside_payload);
  plan.settings.records_max = one.in_flight_records;
  return plan;
}

// To lanes and other nodes each partition of each source is a publisher of its own.
Route route_of(const SourceRun& run) {
  Route route;
  route.place = 0xffff;
  route.owner = reinterpret_cast<std::uintptr_t>(&run);
  return route;
}

// The command as the control interface takes it: known again when it comes twice, and no longer of
// use than it was meant to be. A fault where that time is over.
Bytes body_of(const SourceRecord& record, WallMillis now, Bytes& fault) {
  BytesView text = record.payload;
  take_prefix(text, "\xef\xbb\xbf");  // A byte order mark.
  auto json = parse_json(text);
  if (const auto malformed = json || text.empty() ? std::nullopt : describe_json_fault(text))
    fault = "the body is not a valid JSON object: " + *malformed;
  if (!json || !json->is_object()) return Bytes{text};  // That is refused with a reason.
  if (auto& id = (*json)["id"]; id.is_null()) id = record.id;
  if (json->contains("expires_s")) {
    if (const auto seconds = as_whole_number(json->at("expires_s")))
      (*json)["expires_s"] = *seconds;
  }
  const auto lasting = json->find("expires_s");
  const bool is_number = lasting != json->end() && lasting->is_number_unsigned();
  if (lasting != json->end() && !is_number) return dump(*json);  // The same.
  const std::uint64_t lasts = is_number ? lasting->get<std::uint64_t>() : command_expiry_s_default;
  const std::uint64_t age =
      record.made_at != 0 && record.made_at < now ? (now - record.made_at) / 1000 : 0;
  if (age >= lasts && lasts != 0) fault = "it has expired on its way";
  if (age < lasts) (*json)["expires_s"] = lasts - age;
  return dump(*json);
}

SourceAnswer answer_of(unsigned status) {
  const bool is_temporary = status == 421 || status == 429;  // 421: the lane has just moved.
  return status >= 400 && status < 500 && !is_temporary ? SourceAnswer::refused
                                                        : SourceAnswer::failed;
}

}  // namespace

std::vector<std::string> faults_of_sources(const Config& config) {
  std::vector<std::string> faults;
  for (const SourceConfig& one : config.sources) {
    if (!faults_of(one).empty()) continue;  // That is told already.
    const std::string fault = fault_of(kafka_properties(one, "0"), KafkaClient::Role::consumer);
    if (!fault.empty()) {
      faults.push_back(place_text(one.places, "source") + "source " + one.name + ": " + fault);
    }
  }
  return faults;
}

void Sources::prepare(const Config& config, std::uint64_t node,
                      std::function<StoreMillis()> store_now, std::function<bool()> is_cut_off,
                      Submit submit) {
  is_cut_off_ = std::move(is_cut_off);
  store_now_ = std::move(store_now);
  submit_ = std::move(submit);
  std::random_device device;
  for (const SourceConfig& one : config.sources) {
    const Rng rng{std::uint64_t{device()} << 32 | device()};
    links_.push_back(std::make_unique<SourceLink>(*this, plan_of(one, config, node), rng));
  }
}

void Sources::start() {
  for (const auto& link : links_) link->start();
}

void Sources::stop() {
  for (const auto& link : links_) link->stop();
}

std::vector<SourceFacts> Sources::facts() const {
  std::vector<SourceFacts> facts;
  for (const auto& link : links_) facts.push_back(link->facts());
  return facts;
}

// ---- what becomes of records -------------------------------------------------------------------

void Sources::publish(const SourceRunRef& run, const SourceRecord& record,
                      const SourcePublish& publish, Told then) {
  const auto number = static_cast<std::size_t>(run->partition) % shards_.size();
  Shard* const edge = shards_[number].get();
  edge->post([this, edge, run, record, publish, then = std::move(then)](ShardCore& core) {
    if (run->has_failed) return then(SourceAnswer::failed, "one before it could not be stored");
    if (publish.qos != 0 && !core.settings().cluster.can_publish()) {
      run->has_failed = true;  // Its offset would be committed though subscribers may miss it.
      return then(SourceAnswer::failed, "waiting for the subscriptions of the other nodes");
    }
    storage::MessageView view;
    view.origin = core.publisher().next_origin();
    view.stamp.received_at = wall();
    if (publish.expires_in) {
      view.expires_at = store_now_() + static_cast<StoreMillis>(publish.expires_in->count());
    }
    view.qos = publish.qos;
    view.retain = publish.retain;
    view.topic = publish.topic;
    view.payload = record.payload;
    // With another QoS it is done when it is on the disk.
    const TopicClass topic = classify_topic(core.settings(), view.topic, view.sender);
    const bool adds_to_disk = view.qos == 0 && core.publisher().has_durable_target(view, topic);
    const std::uint64_t request = edge->expect_answer([this, run, then, adds_to_disk](bool failed) {
      run->has_failed = run->has_failed || failed;
      if (failed) return then(SourceAnswer::failed, "the store is out of space");
      pressure_.after_relief(adds_to_disk, [then] { then(SourceAnswer::done, {}); });
    });
    const auto outcome =
        core.publisher().publish(view, topic, nullptr, route_of(*run), Publisher::Attempt::only,
                                 {Waiter::Kind::request, request, 0}, core.live());
    if (!outcome.waits) edge->answer_now(request);
  });
}

void Sources::command(const std::string& source, const SourceRecord& record, Told then) {
  Bytes fault;
  SubmitCommand::Request request{
      record.key, body_of(record, wall(), fault), {}, SystemClock{}.now()};
  request.caller.sender.name = "source:" + source;
  if (record.key.empty()) fault = "its key names no device";
  if (!fault.empty()) return then(SourceAnswer::refused, fault);
  submit_({std::move(request)}, [then = std::move(then)](const SubmittedCommand& stored) {
    if (stored) return then(SourceAnswer::done, {});
    const unsigned status = stored.error().status;
    const Bytes reason = reason_of(stored.error());
    then(answer_of(status), reason.empty() ? "status " + std::to_string(status) : reason);
  });
}

void Sources::bury(const std::string& source, const SourceRecord& record, BytesView why,
                   Told then) {
  Shard* const edge = shards_[cluster::lane_of(record.key) % shards_.size()].get();
  Bytes text = "source " + source + ": " + Bytes{why};
  edge->post([this, edge, record, text = std::move(text), then = std::move(then)](ShardCore& core) {
    const std::uint64_t request = edge->expect_answer([then](bool failed) {
      then(failed ? SourceAnswer::failed : SourceAnswer::done,
           "the store has no space for a dead letter");
    });
    storage::MessageView view;
    view.origin = core.publisher().next_origin();
    view.stamp.received_at = wall();
    view.qos = 1;
    view.sender = record.key;
    view.topic = record.topic;
    view.payload = record.payload;
    DeadLetter letter{record.key, StreamNote::refused, text, storage::Message::make(view)};
    core.publisher().redrive({std::move(letter)}, {Waiter::Kind::request, request, 0});
  });
}

}  // namespace naru::broker
