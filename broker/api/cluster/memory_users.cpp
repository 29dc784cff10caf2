// broker/api/cluster/memory_users.cpp
#include "broker/api/cluster/memory_users.hpp"

#include <algorithm>
#include <map>

#include "broker/services/streams/lane_tally.hpp"
#include "broker/session/front/front.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/format_size.hpp"

namespace naru::broker {
namespace {

using MemoryUsers = std::map<Bytes, std::uint64_t>;  // Bytes, by what the status calls them.

// What an entry takes beside its text: its node, its strings and its place in an index.
constexpr std::uint64_t indexed_entry_bytes = 200;

std::uint64_t memory_of_filters(const FilterList& filters) {
  std::uint64_t bytes = 0;
  for (const FilterView row : filters) bytes += indexed_entry_bytes + 2 * row.filter.size();
  return bytes;
}

// Returns the number of entries that it has visited.
std::size_t add_lane_memory(const LaneState& lane, MemoryUsers& users) {
  users["open commands"] += lane.ledger().bytes();
  users["the index of finished commands"] += lane.ledger().ended_memory();
  users["devices and their state"] += lane.devices().memory();
  for (const auto& [name, stream] : lane.streams())
    users["the keys of stream " + name] += stream.memory();
  std::uint64_t &sessions = users["sessions"], &subscriptions = users["subscriptions"];
  for (const auto& [id, client] : lane.clients()) {
    sessions += sizeof(Client) + id.size();
    if (!client.session) continue;
    sessions += sizeof(Session) + client.session->queue.in_flight_bytes();
    subscriptions += memory_of_filters(client.session->filters);
  }
  users["delayed and unreleased messages"] += lane.outboxes().size() * sizeof(Outbox);
  std::uint64_t& records = users["tokens, definitions and other records"];
  for (const auto& [name, record] : lane.records().records())
    records += indexed_entry_bytes + name.size() + record.value.size();
  return lane.devices().devices().size();
}

void add_shard_memory(ShardCore& core, MemoryUsers& users) {
  std::uint64_t &connections = users["connections"], &subscriptions = users["subscriptions"];
  std::uint64_t& waiting = users["messages for slow clients"];
  for (const auto& each : core.front().connections()) {
    connections += sizeof(Connection) + each->output.capacity();
    subscriptions += memory_of_filters(each->subscriptions.filters);
    waiting += each->outbound.waiting.bytes();
  }
  std::uint64_t& retained = users["retained messages"];
  core.lanes().retained().each_behind({}, [&](BytesView topic, const RetainedMessage& each) {
    retained += indexed_entry_bytes + topic.size();
    if (each.message) retained += sizeof(storage::Message) + each.message->encoded().size();
    return true;
  });
}

Bytes describe_memory_users(const MemoryUsers& users, std::uint64_t used) {
  constexpr std::size_t named_max = 3;
  std::vector<std::pair<std::uint64_t, Bytes>> sorted;
  for (const auto& [name, bytes] : users) {
    sorted.emplace_back(bytes, name);
    used -= std::min(used, bytes);
  }
  std::ranges::sort(sorted, std::greater{});
  sorted.resize(named_max);
  sorted.emplace_back(used, "the rest, such as replicas and buffers");
  Bytes text;
  for (const auto& [bytes, name] : sorted) {
    if (bytes == 0) continue;
    text += (text.empty() ? "; largest users: " : ", ") + name + " (" +
            format_size(bytes, SizeStyle::estimated) + ")";
  }
  return text;
}

}  // namespace

awaitable<void> name_memory_users(Control* control, NodeFacts* facts) {
  const auto problem = std::ranges::find_if(
      facts->problems, [](const std::string& each) { return each.starts_with("memory_limit "); });
  if (problem == facts->problems.end()) co_return;
  const auto users = std::make_shared<MemoryUsers>();
  LaneScanner of_lane = [users](const LaneState& lane) { return add_lane_memory(lane, *users); };
  co_await visit_led_lanes(control, std::move(of_lane));
  for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
    std::function<void(ShardCore&)> of_shard = [users](ShardCore& core) {
      add_shard_memory(core, *users);
    };
    co_await control->run(shard, std::move(of_shard));
  }
  *problem += describe_memory_users(*users, facts->memory_used);
}

}  // namespace naru::broker
