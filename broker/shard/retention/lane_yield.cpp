// broker/shard/retention/lane_yield.cpp
#include "broker/shard/retention/lane_yield.hpp"

#include <algorithm>

#include "broker/mqtt/topics.hpp"
#include "broker/session/context/group_identity.hpp"
#include "broker/session/leader/lane_streams.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

// The records before each offset can give way.
struct YieldEnds {
  std::uint64_t expired = 0, sent = 0;
};

YieldEnds yield_ends(const StreamRetention& retention, const LaneState& lane,
                     const StreamLane& records, StoreMillis now) {
  const std::uint64_t expired =
      records.trim_point(now - static_cast<StoreMillis>(retention.age.count()));
  // StreamKeeper deletes the expired records that are not held.
  return {retention.first_held(lane) < expired ? expired : 0,
          retention.follows_disk ? retention.first_unsent(lane) : 0};
}

// Returns the spans before `end`, with ascending times. They stop at the first of unknown age.
std::vector<RecordSpan> spans_before(const StreamLane& records, std::uint64_t end) {
  std::vector<RecordSpan> spans;
  for (RecordSpan span : records.spans().all()) {
    if (span.begin >= end || span.appended_at == 0) break;
    if (span.end > end) {
      span.bytes = span.bytes / (span.end - span.begin) * (end - span.begin);
      span.end = end;
    }
    if (!spans.empty()) span.appended_at = std::max(span.appended_at, spans.back().appended_at);
    spans.push_back(span);
  }
  return spans;
}

void add_spans(const std::vector<RecordSpan>& spans, const Bytes& stream,
               DiskYield::Records& records) {
  for (const RecordSpan& span : spans) records.bytes[span.appended_at] += span.bytes;
  if (!spans.empty()) records.streams.insert(stream);
}

std::uint64_t end_through(const std::vector<RecordSpan>& spans, StoreMillis time) {
  const auto after = std::ranges::upper_bound(spans, time, {}, &RecordSpan::appended_at);
  return after == spans.begin() ? 0 : std::prev(after)->end;
}

// The queue of a bridge, and one with a command, is never ended.
bool is_absent_subscriber(const ShardCore& core, BytesView id, const Client& client) {
  return client.session && !client.session->group && !client.row.connected &&
         client.session->commands.empty() &&
         std::ranges::count(core.settings().bridge_clients, id) == 0;
}

// No client id contains a zero byte.
Bytes shared_queue_name(BytesView filter) { return Bytes(1, '\0').append(filter); }

void add_queues(const ShardCore& core, const LaneState& lane, std::uint64_t disk_bytes,
                DiskYield& yield) {
  for (const auto& [id, client] : lane.clients()) {
    if (!client.session) continue;
    const Session& session = *client.session;
    const std::uint64_t bytes = session.queue.bytes();
    if (session.group && is_large_queue(bytes, disk_bytes)) {
      const BytesView filter = BytesView{id}.substr(group_client_id({}).size());
      DiskYield::Queue& queue = yield.queues[shared_queue_name(filter)];
      queue.bytes = bytes;
      queue.owners = session.group->size();
    }
    if (!is_absent_subscriber(core, id, client)) continue;
    if (is_large_queue(bytes, disk_bytes))
      yield.queues[Bytes{id}] = {bytes, 1, {{Bytes{id}, client.row.changed_at}}};
    for (const FilterView each : session.filters) {
      if (mqtt::is_shared(each.filter))
        yield.queues[shared_queue_name(each.filter)].absent_since.emplace(id,
                                                                          client.row.changed_at);
    }
  }
}

}  // namespace

void add_yield(ShardCore& core, const LaneState& lane, const YieldRules& rules, DiskYield& yield) {
  for (const auto& [name, records] : lane.streams()) yield.stream_bytes += records.bytes();
  for (const StreamRetention& each : rules.streams) {
    const auto records = lane.streams().find(each.stream);
    if (records == lane.streams().end()) continue;
    const YieldEnds ends =
        yield_ends(each, lane, records->second, core.lanes().context().store_now);
    add_spans(spans_before(records->second, ends.expired), each.stream, yield.expired);
    add_spans(spans_before(records->second, ends.sent), each.stream, yield.sent);
  }
  add_queues(core, lane, rules.disk_bytes, yield);
}

std::vector<Bytes> give_way(ShardCore& core, LaneState& lane, const YieldRules& rules,
                            const GiveWay& order) {
  if (!core.lanes().context().decides(lane.lane())) return {};
  const StoreMillis now = core.lanes().context().store_now;
  for (const StreamRetention& each : rules.streams) {
    const auto found = lane.streams().find(each.stream);
    if (found == lane.streams().end()) continue;
    const StreamLane& records = found->second;
    const YieldEnds ends = yield_ends(each, lane, records, now);
    const std::uint64_t first_to_keep =
        std::max(end_through(spans_before(records, ends.expired), order.expired_through),
                 end_through(spans_before(records, ends.sent), order.sent_through));
    core.lanes().streams().trim_to(lane, each.stream, first_to_keep);
  }
  std::vector<Bytes> ended;
  for (const Bytes& id : order.sessions) {
    const Client* const client = lane.find_client(id);
    if (client != nullptr && is_absent_subscriber(core, id, *client) &&
        client->row.changed_at + forgotten_after.count() < now && core.lanes().end_session(id, 0))
      ended.push_back(id);
  }
  return ended;
}

}  // namespace naru::broker
