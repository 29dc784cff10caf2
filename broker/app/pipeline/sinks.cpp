#include "broker/app/pipeline/sinks.hpp"

#include <algorithm>
#include <cstdlib>
#include <random>

#include <nlohmann/json.hpp>
#include <utility>

#include "broker/net/http/json_text.hpp"
#include "broker/shard/sink_calls.hpp"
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
      if (!put(core, sink, here, request)) edge->answer_now(request);
    });
  }
}

// Returns true if `next` continues the unfinished files of the file sink `one`.
bool continues_files(const SinkConfig& one, const SinkConfig& next) {
  return next.kind == SinkKind::file && next.name == one.name && next.from == one.from &&
         next.directory == one.directory;
}

void log_unfinished(const SinkConfig& sink, const Bytes& failure) {
  if (!failure.empty())
    log(Severity::error, "sink_files_unfinished", {{"sink", sink.name}, {"why", failure}});
}

}  // namespace

Result<void> Sinks::start(const Config& config, const storage::KvStore& store, SinkNode node) {
  const std::vector<std::string> faults = faults_of_sinks(config);
  if (!faults.empty()) return Error{Errc::invalid, faults.front()};
  const auto paused = storage::read_paused_sinks(store);
  if (!paused) return paused.error();
  paused_ = paused->names;
  store_ = &store;
  node_ = std::move(node);
  // A member without replication does not wait, because the record set may be unreachable for long.
  awaits_pauses_ = node_.is_replicated || config.cluster.name.empty();
  apply(config.sinks);
  return {};
}

void Sinks::start_one(const SinkConfig& one) {
  SinkLink::Plan plan = plan_of(one, node_);
  std::random_device device;
  const Rng rng{std::uint64_t{device()} << 32 | device()};
  const std::scoped_lock lock{paused_mutex_, running_mutex_};
  plan.paused = std::ranges::count(paused_, one.name) != 0;
  running_.push_back({one, std::make_shared<SinkLink>(*this, std::move(plan), rng)});
  running_.back().link->start();
}

std::vector<std::string> Sinks::apply(const std::vector<SinkConfig>& sinks) {
  const std::lock_guard changing{change_mutex_};
  if (is_stopped_) return {};
  std::vector<Running> ending = running();
  std::erase_if(ending,
                [&](const Running& each) { return std::ranges::count(sinks, each.config) != 0; });
  std::vector<std::string> problems;
  for (const Running& each : ending) each.link->begin_stop();
  for (const Running& each : ending) {
    if (!each.link->stop()) hung_.push_back(each.config.name);
    if (std::ranges::count(hung_, each.config.name) != 0) continue;
    const auto continues = [&](const SinkConfig& next) {
      return continues_files(each.config, next);
    };
    if (each.config.kind == SinkKind::file && std::ranges::none_of(sinks, continues)) {
      const Bytes failure = FileTarget::finish_left_parts(file_settings(each.config, node_));
      if (!failure.empty()) problems.push_back("sink " + each.config.name + ": " + failure);
    }
    const std::lock_guard lock{running_mutex_};
    std::erase_if(running_, [&](const Running& other) { return other.link == each.link; });
    if (const std::uint64_t lost = each.link->facts().counters.lost; lost != 0)
      earlier_losses_[each.config.name] += lost;
  }
  for (const SinkConfig& one : sinks) {
    if (!find(one.name)) start_one(one);
  }
  for (const Bytes& name : hung_) {
    problems.push_back("sink " + name + " did not stop because its target hangs: restart narud");
  }
  return problems;
}

std::vector<Sinks::Running> Sinks::running() const {
  const std::lock_guard lock{running_mutex_};
  return running_;
}

std::shared_ptr<SinkLink> Sinks::find(std::string_view name) const {
  const std::lock_guard lock{running_mutex_};
  const auto found =
      std::ranges::find_if(running_, [&](const Running& each) { return each.config.name == name; });
  return found == running_.end() ? nullptr : found->link;
}

bool Sinks::is_refused(std::string_view name) const {
  const std::lock_guard lock{running_mutex_};
  return std::ranges::any_of(running_, [&](const Running& each) {
    return each.config.name == name && !each.config.refusal.empty();
  });
}

template <class Value>
std::function<void(Value)> Sinks::keeping(const SinkIdentity& sink,
                                          std::function<void(Value)> then) const {
  return [link = find(sink.name), then = std::move(then)](Value value) { then(std::move(value)); };
}

void Sinks::stop() {
  const std::lock_guard changing{change_mutex_};
  is_stopped_ = true;
  tester_.stop();
  const std::vector<Running> all = running();
  for (const Running& each : all) each.link->begin_stop();
  for (const Running& each : all) {
    const SinkConfig& sink = each.config;
    if (!each.link->stop()) hung_.push_back(sink.name);
    if (sink.kind != SinkKind::file || !sink.refusal.empty() ||
        std::ranges::count(hung_, sink.name) != 0)
      continue;
    // The next start may not have this sink, and nothing else would finish its files.
    if (const auto lanes = each.link->lanes_at_rest())
      log_unfinished(sink, FileTarget::finish_left_parts(file_settings(sink, node_), *lanes));
  }
}

void Sinks::finish_files() {
  const std::lock_guard changing{change_mutex_};
  for (const Running& each : running()) {
    const SinkConfig& sink = each.config;
    if (sink.kind != SinkKind::file || !sink.refusal.empty()) continue;
    const Bytes failure = std::ranges::count(hung_, sink.name) != 0
                              ? Bytes{"the target is hung"}
                              : FileTarget::finish_left_parts(file_settings(sink, node_));
    log_unfinished(sink, failure);
  }
}

void Sinks::end() {
  if (hung_.empty()) return;
  log(Severity::warning, "stopped", {{"beside", "a sink whose target hangs"}});
  std::_Exit(0);  // Its thread uses what would be destroyed now.
}

void Sinks::wake() {
  const std::lock_guard lock{running_mutex_};
  for (const Running& each : running_) each.link->wake();
}

bool Sinks::set_paused(std::string_view name, bool paused) {
  const std::lock_guard lock{paused_mutex_};
  if (!find(name)) return false;
  store_pause(name, paused);
  return true;
}

void Sinks::use_pauses(const storage::Definitions& records) {
  const std::lock_guard lock{paused_mutex_};
  storage::each_definition(
      records, storage::sink_pause_kind, [this](const Bytes& name, const Bytes& json) {
        const Bytes* const known = cluster_pauses_.find(name);
        if (known != nullptr && *known == json) return;
        cluster_pauses_.put(name, json);
        store_pause(name, parse_json(json).value_or(Json::object()).value("paused", false));
      });
}

void Sinks::end_wait() {
  if (awaits_pauses_.exchange(false)) wake();
}

void Sinks::store_pause(std::string_view name, bool paused) {
  std::erase(paused_, name);
  if (paused) paused_.emplace_back(name);
  shards_[0]->post([row = storage::encode_row(storage::PausedSinksRow{paused_})](ShardCore& core) {
    core.lanes().put_meta(storage::paused_sinks_key, row);
  });
  if (const std::shared_ptr<SinkLink> link = find(name)) link->set_paused(paused);
}

void Sinks::test(std::string_view name, SinkTester::Done done) {
  for (const Running& each : running()) {
    if (each.config.name == name) return tester_.start(each.config, std::move(done));
  }
  done(Error{Errc::not_found, "there is no sink '" + Bytes{name} + "'"});
}

std::vector<SinkFacts> Sinks::facts() const {
  std::vector<SinkFacts> facts;
  for (const Running& each : running()) {
    SinkFacts& sink = facts.emplace_back(each.link->facts());
    if (each.config.refusal.empty()) continue;
    sink.last_error = each.config.refusal;
    if (sink.state != SinkCore::State::paused) sink.state = SinkCore::State::stalled;
  }
  const std::lock_guard lock{running_mutex_};
  for (SinkFacts& sink : facts) {
    const auto earlier = earlier_losses_.find(sink.name);
    if (earlier != earlier_losses_.end()) sink.counters.lost += earlier->second;
  }
  return facts;
}

// ---- lanes -------------------------------------------------------------------------------------

void Sinks::look_at_lanes(const SinkIdentity& sink,
                          std::function<void(std::vector<SinkLane>)> then) {
  const auto all =
      std::make_shared<Gathered<SinkLane>>(shards_.size(), keeping(sink, std::move(then)));
  for (const auto& shard : shards_) {
    Shard* const edge = shard.get();
    edge->post([this, edge, all, sink, waits = awaits_pauses_.load()](ShardCore& core) {
      if (waits) return all->add({});
      SinkLook look = look_at_sink_lanes(core, sink, node_.is_replicated);
      if (look.starts.empty()) return all->add(std::move(look.lanes));
      const std::uint64_t request =
          edge->expect_answer([all, lanes = std::move(look.lanes)](bool) { all->add(lanes); });
      if (!put_sink_claims(core, sink, look.starts, request)) edge->answer_now(request);
    });
  }
}

void Sinks::commit_offsets(const SinkIdentity& sink, std::vector<SinkPlace> offsets,
                           std::function<void(bool)> then) {
  // A refused sink passes expired records. Storing that would erase a lane's exactly-once writer.
  if (is_refused(sink.name)) return then(true);
  commit_in_lanes(shards_, sink, offsets, &SinkPlace::lane, put_sink_offsets,
                  keeping(sink, std::move(then)));
}

void Sinks::commit_claims(const SinkIdentity& sink, std::vector<SinkClaim> claims,
                          std::function<void(bool)> then) {
  const auto lane_of = [](const SinkClaim& claim) { return claim.place.lane; };
  commit_in_lanes(shards_, sink, claims, lane_of, put_sink_claims, keeping(sink, std::move(then)));
}

void Sinks::bury(const SinkIdentity& sink, const storage::StreamRow& row, std::uint64_t read_at,
                 const SinkCore::Bury& why, std::function<void(Burial)> then) {
  Shard* const edge = shards_[why.place.lane % shards_.size()].get();
  edge->post([this, edge, letter = make_sink_letter(sink, row, read_at, why),
              then = keeping(sink, std::move(then))](ShardCore& core) {
    const auto outcome = std::make_shared<Burial>();
    const std::uint64_t request = edge->expect_answer(
        [outcome, then](bool failed) { then(failed ? Burial::failed : *outcome); });
    *outcome = put_sink_letter(core, *this, letter, request);
    if (*outcome != Burial::stored) edge->answer_now(request);
  });
}

}  // namespace naru::broker
