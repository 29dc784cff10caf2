#include "broker/api/streams/stream_reading.hpp"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "broker/api/streams/stream_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/services/audit/audit_message.hpp"
#include "broker/services/streams/stream_start.hpp"
#include "broker/session/leader/lane_streams.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

namespace {

// ---- what there is -----------------------------------------------------------------------------

struct LaneAt {
  LaneId lane = 0;
  LaneSpan span;
  StreamStart start;
};

std::vector<LaneAt> lanes_on(ShardCore& core, BytesView stream, WallMillis since) {
  std::vector<LaneAt> lanes;
  core.lanes().each_lane([&](const LaneState& lane) {
    if (core.settings().leader_of(lane.lane()) != core.settings().place())
      return;  // Another node has it.
    const auto found = lane.streams().find(stream);
    LaneSpan span;
    StreamStart start;
    if (found != lane.streams().end()) {
      start = {lane.lane(), found->second, since};
      span = {found->second.first(), found->second.end(), start.known().value_or(0),
              found->second.gaps()};
    }
    lanes.push_back({lane.lane(), span, start});
  });
  return lanes;
}

StreamState state_of_replies(const LaneReplies& replies) {
  StreamState state{{}, {~LaneSet{}, replies.gaps.nodes}};
  state.spans.fill(not_known);
  for (const LaneReplies::Part& part : replies.parts) {
    const Json body = part.json();
    for (const Json& each : body.at("lanes")) {
      const std::size_t lane = each.at("lane").get<std::size_t>();
      if (!part.lanes.test(lane)) continue;
      state.gaps.lanes.reset(lane);
      state.spans[lane] = {each.at("first"), each.at("end"), each.at("since"),
                           OffsetGaps::parse(each.value("gaps", "")).value_or(OffsetGaps{})};
    }
  }
  return state;
}

bool is_ahead(const StreamCursor& cursor, const StreamSpans& spans) {
  return !std::ranges::equal(cursor.next, spans, [](std::uint64_t next, const LaneSpan& span) {
    return span.end == 0 || next <= span.end;
  });
}

awaitable<StreamState> ask_cluster_state(Control* control, Bytes target, StreamCursor reader) {
  // A deposed leader notices that within this time. A lane that still ends before the reader has
  // lost its records, as in a cluster that was created again.
  std::optional<Patience> doubt;
  while (true) {
    const bool is_confirming = doubt && doubt->over();
    auto calling = call_lanes({Call{control, {}}.derive("GET", target), list_stream_lanes});
    const LaneReplies replies = co_await std::move(calling);
    StreamState state = state_of_replies(replies);
    if (is_confirming || !is_ahead(reader, state.spans) || !control->replication()) co_return state;
    if (!doubt) doubt.emplace(HttpRequest{}, leader_wait_seconds);
    auto pausing = Patience::pause(10);
    co_await std::move(pausing);
  }
}

// ---- pages put together ------------------------------------------------------------------------

struct PlacedRecord {
  WallMillis received_at = 0;
  std::size_t lane = 0;
  std::uint64_t offset = 0;
  Bytes text;
};
using Line = std::vector<PlacedRecord>;  // Of one node, in the order of its page.

// The cursor stands behind all records of the pages; those that found no room come again. Parts of
// one envelope stay together, with or without room.
void take_in_order(std::vector<Line>& lines, std::size_t limit, Page& page) {
  std::vector<std::size_t> taken(lines.size());
  std::pair<std::size_t, std::uint64_t> last{};  // Lane and offset of what was taken last.
  std::size_t bytes = 0;  // Also of the records that are left out, so that no later one fits.
  while (true) {
    std::size_t first = lines.size();
    for (std::size_t i = 0; i < lines.size(); ++i) {
      if (taken[i] == lines[i].size()) continue;
      const auto when = [&](std::size_t line) {
        const PlacedRecord& next = lines[line][taken[line]];
        return std::pair{next.received_at, next.lane};
      };
      if (first == lines.size() || when(i) < when(first)) first = i;
    }
    if (first == lines.size()) return;
    PlacedRecord& next = lines[first][taken[first]++];
    const std::pair place{next.lane, next.offset};
    bytes += next.text.size();
    const bool fits = bytes <= page_bytes_max || page.records.empty();
    if ((fits && page.records.size() < limit) || place == last) {
      last = place;
      page.records.push_back(std::move(next.text));
      continue;
    }
    std::uint64_t& stands = page.next.next.at(next.lane);
    stands = std::min(stands, next.offset);
    page.more = true;
  }
}

// Also finds the copies of audit records, such as dead letters, which keep the message.
bool is_audit_text(const Bytes& text) {
  if (text.find(audit_topic) == Bytes::npos) return false;
  const auto record = parse_json(text);
  return !record || is_audit_message(record->value("client_id", ""), record->value("topic", ""));
}

// Returns the call for the lanes that have unread records. A read of one key passes the others.
LaneCall page_call(Control* control, const StreamWish& wish, PageRequest& request) {
  LaneSet unread;
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    if (request.from.next[lane] >= request.spans[lane].end) continue;
    unread[lane] = request.key.empty() || lane == cluster::lane_of(request.key);
    if (!unread[lane]) request.from.next[lane] = request.spans[lane].end;
  }
  Bytes target = wish.path + "/records?from=" + encode_cursor(wish.name, request.from) +
                 "&limit=" + std::to_string(request.limit);
  if (request.until) target += "&until=" + encode_cursor(wish.name, *request.until);
  if (request.to != UINT64_MAX) target += "&to=" + std::to_string(request.to);
  if (request.with_messages) target += "&messages=true";
  if (!request.key.empty()) target += "&key=" + write_path({request.key}).substr(1);
  return {.call = Call{control, {}}.derive("GET", target),
          .serve = read_records,
          .lanes = unread,
          .peer_seconds = wait_seconds_max};
}

awaitable<Page> ask_page(Control* control, const StreamWish* wish, PageRequest request) {
  const bool is_here = wish->is_local || control->lanes() == nullptr;
  LaneReplies replies;
  if (!is_here) {
    auto calling = call_lanes(page_call(control, *wish, request));
    replies = co_await std::move(calling);
    Error failure = replies.gaps.error();
    if (replies.refusal)
      failure = {Errc::io, parse_json(replies.refusal->body).value_or(Json{}).value("error", "")};
    if (replies.gaps.lanes.any()) co_return Page{{}, request.from, false, std::move(failure)};
  }
  std::function<Page(const storage::KvStore&)> question =
      [is_here, request = std::move(request),
       parts = std::move(replies.parts)](const storage::KvStore& store) {
        Page page = is_here ? read_page(store, request) : put_together(request, parts);
        if (request.hides_audit) std::erase_if(page.records, is_audit_text);
        return page;
      };
  auto reading = ask_store<Page>(control, std::move(question));
  Page page = co_await std::move(reading);
  co_return page;
}

}  // namespace

StreamWish wish_of(const HttpRequest& request) {
  return {request.path[2], write_path({"v1", "streams", request.path[2]}), is_local(request)};
}

bool StreamState::has_records() const {
  return std::ranges::any_of(spans, [](const LaneSpan& span) { return span.end > 1; });
}

awaitable<Bytes> ask_committed(Control* control, Bytes stream, Bytes consumer) {
  Question<Bytes> question = [stream, consumer](ShardCore& core) {
    const LaneState& lane = core.lanes().lane(cluster::lane_of(consumer));
    const Bytes* const token = lane.consumer(stream, consumer);
    return token != nullptr ? *token : Bytes{};
  };
  return ask(control, control->shard_of(consumer), std::move(question));
}

awaitable<bool> commit_position(Control* control, Bytes stream, Bytes consumer, Bytes token) {
  return control->commit(control->shard_of(consumer), [=](ShardCore& core, std::uint64_t request) {
    core.lanes().streams().put_consumer(stream, consumer, token, request);
    return true;
  });
}

awaitable<StreamState> ask_own_state(Control* control, Bytes stream, WallMillis since) {
  StreamState state;
  state.spans.fill(not_known);
  Question<std::vector<LaneAt>> question = [stream, since](ShardCore& core) {
    return lanes_on(core, stream, since);
  };
  auto asking = ask_all<std::vector<LaneAt>>(control, std::move(question));
  const std::vector<std::vector<LaneAt>> parts = co_await std::move(asking);
  for (const auto& part : parts) {
    for (const LaneAt& each : part) {
      state.spans[each.lane] = each.span;
      if (each.start.known()) continue;
      std::function<std::uint64_t(const storage::KvStore&)> search =
          [start = each.start, stream](const storage::KvStore& store) {
            return start.find(store, stream);
          };
      auto searching = ask_store<std::uint64_t>(control, std::move(search));
      const std::uint64_t offset = co_await std::move(searching);
      state.spans[each.lane].since = offset;
    }
  }
  co_return state;
}

awaitable<StreamState> ask_state(Control* control, StreamWish wish, WallMillis since,
                                 StreamCursor reader) {
  if (wish.is_local || control->lanes() == nullptr) return ask_own_state(control, wish.name, since);
  return ask_cluster_state(control, wish.path + "/lanes?since=" + std::to_string(since), reader);
}

awaitable<Page> await_page(Control* control, StreamWish wish, StreamState state,
                           PageRequest request, Patience patience) {
  Page page;
  std::uint64_t lost = 0;
  const bool was_complete = state.gaps.lanes.none();
  while (true) {
    lost += records_lost(request.from, state.spans);
    request.from = page.next = clamp(request.from, state.spans);
    page.more = false;
    if (request.until) end_at(*request.until, state.spans);
    if (records_behind(request.from, state.spans) != 0) {
      request.spans = state.spans;
      auto reading = ask_page(control, &wish, request);
      page = co_await std::move(reading);
      lost += page.lost;  // Retention can be faster than the read that follows ask_state().
      request.from = page.next;
      if (!page.records.empty() || page.failure) break;
    }
    if (page.more ? patience.abandoned() : patience.over()) break;
    if (!page.more) {
      if (state.gaps.lanes.none() != was_complete) break;  // The reader must learn of it.
      auto pausing = Patience::pause();
      co_await std::move(pausing);
    }
    auto asking = ask_state(control, wish, 0, request.from);
    state = co_await std::move(asking);
  }
  page.lost = lost;
  if (request.key.empty() || state.gaps.lanes[cluster::lane_of(request.key)])
    page.gaps = state.gaps;
  co_return page;
}

Page put_together(const PageRequest& request, const std::vector<LaneReplies::Part>& parts) {
  Page page{{}, request.from, false, {}};
  std::vector<Line> lines;
  for (const LaneReplies::Part& part : parts) {
    const Json body = part.json();
    const auto cursor =
        decode_cursor(request.stream, body.is_object() ? body.value("cursor", "") : "");
    if (!cursor) return {{}, request.from, false, Error{Errc::io, "a node sent a malformed page"}};
    // A node that is behind has restarted its lanes, which must not reach the reader.
    for (const LaneId lane : lanes_in(part.lanes)) {
      if (cursor->next[lane] < request.from.next[lane]) page.more = true;
      page.next.next[lane] = std::max(cursor->next[lane], request.from.next[lane]);
    }
    page.more = page.more || body.at("more").get<bool>();
    if (part.lanes.any()) page.lost += body.value("lost", std::uint64_t{0});
    Line& line = lines.emplace_back();
    for (const Json& record : body.at("records")) {
      PlacedRecord placed{record.at("received_at"), record.at("lane"), record.at("offset"),
                          dump(record)};
      if (part.lanes.test(placed.lane) && placed.offset >= request.from.next[placed.lane] &&
          placed.received_at >= request.since)
        line.push_back(std::move(placed));
    }
  }
  take_in_order(lines, request.limit, page);
  return page;
}

}  // namespace naru::broker
