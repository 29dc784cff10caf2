#include "broker/app/pipeline/sinks.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <random>
#include <utility>

#include "broker/mqtt/bridge_path.hpp"
#include "broker/net/sink/file/file_target.hpp"
#include "broker/net/sink/kafka/kafka_target.hpp"
#include "broker/net/sink/kafka/kafka_transactions.hpp"
#include "broker/session/shard_core.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/meta.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace {

// Gathers what each shard answers, for one who is told when the last has.
template <class Part>
class Gathered {
 public:
  Gathered(std::size_t open, std::function<void(std::vector<Part>)> then)
      : open_(open), then_(std::move(then)) {}

  void add(std::vector<Part> parts) {
    std::unique_lock lock{mutex_};
    std::ranges::move(parts, std::back_inserter(all_));
    if (--open_ != 0) return;
    lock.unlock();
    then_(std::move(all_));
  }

 private:
  std::mutex mutex_;
  std::size_t open_;
  std::vector<Part> all_;
  const std::function<void(std::vector<Part>)> then_;
};

// Gives each shard the items of its lanes, and calls `then` when all have answered.
template <class Item, class LaneOf, class Put>
void commit_in_lanes(const Shards& shards, const SinkIdentity& sink, const std::vector<Item>& items,
                     LaneOf lane_of, Put put, std::function<void(bool)> then) {
  const auto all = std::make_shared<Gathered<bool>>(
      shards.size(), [then = std::move(then)](const std::vector<bool>& failures) {
        then(std::ranges::count(failures, true) == 0);
      });
  for (std::size_t shard = 0; shard < shards.size(); ++shard) {
    std::vector<Item> here;
    std::ranges::copy_if(items, std::back_inserter(here), [&](const Item& each) {
      return std::invoke(lane_of, each) % shards.size() == shard;
    });
    Shard* const edge = shards[shard].get();
    edge->post([all, edge, sink, put, here = std::move(here)](ShardCore& core) {
      const std::uint64_t request = edge->expect_answer([all](bool failed) { all->add({failed}); });
      LaneStreams& streams = core.lanes().streams();
      if (!(streams.*put)(sink.stream, sink.name, here, request)) edge->answer_now(request);
    });
  }
}

SinkSettings settings_of(const SinkConfig& one) {
  SinkSettings settings;
  settings.records_max = one.in_flight_records;
  settings.bytes_max = one.in_flight_bytes;
  settings.is_atomic = one.exactly_once;
  // A dead letter of a dead letter would come by here again.
  const bool may_bury = one.from != dead_letter_stream;
  settings.buries_unfit = may_bury && one.refused_record == UnfitRecord::dead_letter;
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
       exactly_once = one.exactly_once](boost::asio::io_context& context, SinkTargetOwner& owner,
                                        const SinkBatches& batches) -> std::unique_ptr<SinkTarget> {
        if (!exactly_once)
          return std::make_unique<KafkaTarget>(context, owner, properties, batches);
        return std::make_unique<KafkaTransactions>(context, owner, properties, batches, id);
      };
}

SinkLink::MakeTarget file_maker(const SinkConfig& one, std::uint64_t node, bool is_replicated) {
  FileSettings settings{one.directory,
                        one.partition,
                        name_of_writer(one, node),
                        one.rotate_after,
                        one.rotate_size,
                        one.file_compression,
                        SinkFormat::make(one.format, one.columns, one.csv_text).value(),
                        is_replicated};
  return [settings = std::move(settings)](boost::asio::io_context& context, SinkTargetOwner& owner,
                                          const SinkBatches&) -> std::unique_ptr<SinkTarget> {
    return std::make_unique<FileTarget>(context, owner, settings);
  };
}

// A device's trace context goes along by the names that W3C gives it.
SinkRecords kafka_records(const SinkConfig& one) {
  std::vector<std::string> lines = {"traceparent ${property('traceparent')}",
                                    "tracestate ${property('tracestate')}"};
  std::ranges::copy(one.headers, std::back_inserter(lines));
  std::vector<SinkHeader> headers;
  TextFault none;  // Checked with the configuration.
  for (const std::string& line : lines) headers.push_back(SinkHeader::parse(line, none).value());
  return SinkRecords{KeyTemplate::parse(one.topic).value(), std::move(headers)};
}

SinkLink::Plan plan_of(const SinkConfig& one, std::uint64_t node, bool is_replicated) {
  const bool is_kafka = one.kind == SinkKind::kafka;
  return {{one.name, one.from},
          std::string{name(one.kind)},
          is_kafka ? one.brokers : one.directory,
          settings_of(one),
          is_kafka ? kafka_records(one) : SinkRecords{std::nullopt},
          is_kafka ? kafka_maker(one, node) : file_maker(one, node, is_replicated)};
}

// It is made when the sink starts: what there is of its path has to let that happen.
std::string fault_of_directory(const std::string& directory) {
  std::filesystem::path at = std::filesystem::absolute(directory);
  std::error_code ignored;
  while (!std::filesystem::exists(at, ignored) && at != at.parent_path()) at = at.parent_path();
  if (::access(at.c_str(), W_OK | X_OK) == 0 && std::filesystem::is_directory(at, ignored)) {
    return {};
  }
  return "directory " + directory + " cannot be created or written: check " + at.string();
}

}  // namespace

std::vector<Problem> notices_of_sinks(const Config& config) {
  std::vector<Problem> notices;
  for (const SinkConfig& one : config.sinks) {
    std::string fault = one.kind == SinkKind::file && !one.directory.empty()
                            ? fault_of_directory(one.directory)
                            : std::string{};
    if (fault.empty()) continue;
    Problem& notice = notices.emplace_back();
    notice.kind = Problem::Kind::notice;
    notice.text = "sink " + one.name + ": " + fault;
    if (const SourceLine* const place = find_place(one.places, "directory")) {
      notice.file = place->file;
      notice.line = place->line;
    }
  }
  return notices;
}

std::vector<std::string> faults_of_sinks(const Config& config) {
  std::vector<std::string> faults;
  for (const SinkConfig& one : config.sinks) {
    // Where its lines do not fit together that is told already.
    if (one.kind != SinkKind::kafka || !faults_of(one).empty()) continue;
    const std::string fault = fault_of(kafka_properties(one), KafkaClient::Role::producer);
    if (!fault.empty()) {
      faults.push_back(place_text(one.places, "sink") + "sink " + one.name + ": " + fault);
    }
  }
  return faults;
}

Result<void> Sinks::start(const Config& config, const storage::KvStore& store, std::uint64_t node,
                          bool is_replicated) {
  const std::vector<std::string> faults = faults_of_sinks(config);
  if (!faults.empty()) return Error{Errc::invalid, faults.front()};
  const auto paused = storage::read_paused_sinks(store);
  if (!paused) return paused.error();
  paused_ = paused->names;
  store_ = &store;
  std::random_device device;
  for (const SinkConfig& one : config.sinks) {
    SinkLink::Plan plan = plan_of(one, node, is_replicated);
    plan.paused = std::ranges::find(paused_, one.name) != paused_.end();
    if (is_replicated && one.kind == SinkKind::kafka && one.exactly_once) {
      plan.node = node;
      plan.make_former = [one](boost::asio::io_context& context, SinkTargetOwner& owner,
                               std::uint64_t former) {
        return kafka_maker(one, former)(context, owner, {});
      };
    }
    const Rng rng{std::uint64_t{device()} << 32 | device()};
    links_.push_back(std::make_unique<SinkLink>(*this, std::move(plan), rng));
  }
  for (const auto& link : links_) link->start();
  started_ = true;
  return {};
}

void Sinks::stop() {
  for (const auto& link : links_) link->begin_stop();
  for (const auto& link : links_) hangs_ = !link->stop() || hangs_;
}

void Sinks::end() {
  if (!hangs_) return;
  log(Severity::warning, "stopped", {{"beside", "a sink whose target hangs"}});
  std::_Exit(0);  // Its thread uses what would be destroyed now.
}

void Sinks::wake() {
  if (!started_) return;
  for (const auto& link : links_) link->wake();
}

bool Sinks::set_paused(std::string_view name, bool paused) {
  const auto link =
      std::ranges::find_if(links_, [&](const auto& each) { return each->identity().name == name; });
  if (link == links_.end()) return false;
  const std::lock_guard lock{paused_mutex_};
  std::erase(paused_, name);
  if (paused) paused_.emplace_back(name);
  shards_[0]->post([row = storage::encode_row(storage::PausedSinksRow{paused_})](ShardCore& core) {
    core.lanes().put_meta(storage::paused_sinks_key, row);
  });
  (*link)->set_paused(paused);
  return true;
}

std::vector<SinkFacts> Sinks::facts() const {
  std::vector<SinkFacts> facts;
  for (const auto& link : links_) facts.push_back(link->facts());
  return facts;
}

// ---- lanes -------------------------------------------------------------------------------------

void Sinks::look_at_lanes(const SinkIdentity& sink,
                          std::function<void(std::vector<SinkLane>)> then) {
  const auto all = std::make_shared<Gathered<SinkLane>>(shards_.size(), std::move(then));
  for (const auto& shard : shards_) {
    shard->post([all, sink](ShardCore& core) {
      all->add(core.lanes().streams().sink_lanes(sink.stream, sink.name));
    });
  }
}

void Sinks::commit_offsets(const SinkIdentity& sink, std::vector<SinkPlace> offsets,
                           std::function<void(bool)> then) {
  commit_in_lanes(shards_, sink, offsets, &SinkPlace::lane, &LaneStreams::put_offsets,
                  std::move(then));
}

void Sinks::commit_claims(const SinkIdentity& sink, std::vector<SinkClaim> claims,
                          std::function<void(bool)> then) {
  const auto lane_of = [](const SinkClaim& claim) { return claim.place.lane; };
  commit_in_lanes(shards_, sink, claims, lane_of, &LaneStreams::put_claims, std::move(then));
}

void Sinks::bury(const SinkIdentity& sink, const storage::StreamRow& row, const SinkCore::Bury& why,
                 std::function<void(bool)> then) {
  const bool is_homeless = why.refusal == Refusal::homeless;
  storage::StreamRow letter = row;
  letter.note = static_cast<std::uint8_t>(is_homeless ? StreamNote::no_topic : StreamNote::refused);
  const bool is_envelope = static_cast<StreamNote>(row.note) == StreamNote::envelope;
  const BytesView split = is_envelope ? parse_note_text(row.note_text).text : BytesView{};
  letter.note_text = text_of(SinkNote{sink.name, sink.stream, split}) + ": " + why.text;
  const LaneId lane = why.place.lane;
  Shard* const edge = shards_[lane % shards_.size()].get();
  edge->post([edge, lane, letter = std::move(letter), then = std::move(then)](ShardCore& core) {
    const auto refused = std::make_shared<bool>(false);
    const std::uint64_t request =
        edge->expect_answer([refused, then](bool failed) { then(!failed && !*refused); });
    *refused = !core.lanes().streams().bury(lane, letter, request);
    if (*refused) edge->answer_now(request);
  });
}

}  // namespace naru::broker
