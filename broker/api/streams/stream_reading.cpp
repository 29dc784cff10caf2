#include "broker/api/streams/stream_reading.hpp"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "broker/api/call/ask.hpp"
#include "broker/api/call/audit_message.hpp"
#include "broker/api/streams/stream_start.hpp"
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
  const ShardSettings& settings = core.settings();
  core.lanes().each_lane([&](const LaneState& lane) {
    if (settings.leader_of(lane.lane()) != settings.place()) return;  // Another node has it.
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

void add_lanes(const OtherNodes::Told& told, StreamState& state) {
  const auto body = parse_json(told.body);
  if (!body) return;
  for (const Json& each : body->at("lanes")) {
    const std::size_t lane = each.at("lane").get<std::size_t>();
    state.nodes.at(lane) = told.node;
    state.spans.at(lane) = {each.at("first"), each.at("end"), each.at("since"),
                            OffsetGaps::parse(each.value("gaps", "")).value_or(OffsetGaps{})};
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

void add_record(const Json& record, Bytes text, WallMillis since, Line& line) {
  PlacedRecord placed{record.at("received_at"), record.at("lane"), record.at("offset"),
                      std::move(text)};
  if (placed.received_at >= since) line.push_back(std::move(placed));
}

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

// A node that has told what it has and does not show it: whoever went on would pass over that.
std::optional<Error> failure_of(const std::vector<std::uint16_t>& silent, const StreamState& state,
                                const StreamCursor& from) {
  for (std::size_t lane = 0; lane < state.nodes.size(); ++lane) {
    const std::uint16_t node = state.nodes[lane];
    const bool is_wanted = from.next[lane] < state.spans[lane].end;
    if (node == 0 || !is_wanted || std::ranges::find(silent, node) == silent.end()) continue;
    return Error{Errc::unavailable, "node " + std::to_string(node) +
                                        " has records but did not return them; try again"};
  }
  return std::nullopt;
}

// Also finds the copies of audit records, such as dead letters, which keep the message.
bool is_audit_text(const Bytes& text) {
  if (text.find(audit_topic) == Bytes::npos) return false;
  const auto record = parse_json(text);
  return !record || is_audit_message(record->value("client_id", ""), record->value("topic", ""));
}

awaitable<Page> ask_page(Control* control, const StreamWish* wish, const StreamState* state,
                         PageRequest request) {
  OtherNodes others;
  if (!wish->is_local) {
    Bytes target = wish->path + "/records?from=" + encode_cursor(wish->name, request.from) +
                   "&limit=" + std::to_string(request.limit);
    if (request.until) target += "&until=" + encode_cursor(wish->name, *request.until);
    if (request.to != UINT64_MAX) target += "&to=" + std::to_string(request.to);
    if (request.with_messages) target += "&messages=true";
    if (!request.key.empty()) target += "&key=" + write_path({request.key}).substr(1);
    auto asking = ask_others(control, std::move(target));
    others = co_await std::move(asking);
    if (auto failure = failure_of(others.silent, *state, request.from)) {
      co_return Page{{}, request.from, false, std::move(failure)};
    }
  }
  for (std::size_t lane = 0; lane < request.spans.size(); ++lane) {
    if (state->nodes[lane] != 0) request.spans[lane] = not_known;
  }
  std::function<Page(const storage::KvStore&)> question =
      [request = std::move(request), state = *state,
       told = std::move(others.told)](const storage::KvStore& store) {
        Page own = read_page(store, request);
        Page page = told.empty() ? std::move(own) : put_together(request, state, own, told);
        if (request.hides_audit) std::erase_if(page.records, is_audit_text);
        return page;
      };
  auto reading = ask_store<Page>(control, std::move(question));
  Page page = co_await std::move(reading);
  co_return page;
}

}  // namespace

StreamWish wish_of(const HttpRequest& request) {
  std::size_t end = 0;
  for (int slash = 0; slash < 3; ++slash) end = request.target.find('/', end) + 1;
  return {request.path[2], request.target.substr(0, request.target.find('/', end)),
          is_local(request)};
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
  auto asking = ask<Bytes>(control, control->shard_of(consumer), std::move(question));
  Bytes token = co_await std::move(asking);
  co_return token;
}

awaitable<bool> commit_position(Control* control, Bytes stream, Bytes consumer, Bytes token) {
  const std::uint16_t shard = control->shard_of(consumer);
  std::function<bool(ShardCore&, std::uint64_t)> put = [stream, consumer, token](
                                                           ShardCore& core, std::uint64_t request) {
    core.lanes().streams().put_consumer(stream, consumer, token, request);
    return true;
  };
  auto committing = control->commit(shard, std::move(put));
  const bool committed = co_await std::move(committing);
  co_return committed;
}

awaitable<StreamState> ask_state(Control* control, StreamWish wish, WallMillis since) {
  StreamState state;
  state.spans.fill(not_known);
  Question<std::vector<LaneAt>> question = [name = wish.name, since](ShardCore& core) {
    return lanes_on(core, name, since);
  };
  auto asking = ask_all<std::vector<LaneAt>>(control, std::move(question));
  const std::vector<std::vector<LaneAt>> parts = co_await std::move(asking);
  for (const auto& part : parts) {
    for (const LaneAt& each : part) {
      state.spans[each.lane] = each.span;
      if (each.start.known()) continue;
      std::function<std::uint64_t(const storage::KvStore&)> search =
          [start = each.start, name = wish.name](const storage::KvStore& store) {
            return start.find(store, name);
          };
      auto searching = ask_store<std::uint64_t>(control, std::move(search));
      const std::uint64_t offset = co_await std::move(searching);
      state.spans[each.lane].since = offset;
    }
  }
  if (wish.is_local) co_return state;
  auto asking_others = ask_others(control, wish.path + "/lanes?since=" + std::to_string(since));
  const OtherNodes others = co_await std::move(asking_others);
  for (const OtherNodes::Told& each : others.told) add_lanes(each, state);
  state.missing = others.silent;
  co_return state;
}

awaitable<Page> await_page(Control* control, StreamWish wish, StreamState state,
                           PageRequest request, Patience patience) {
  Page page;
  std::uint64_t lost = 0;
  while (true) {
    lost += records_lost(request.from, state.spans);
    request.from = page.next = clamp(request.from, state.spans);
    page.more = false;
    if (request.until) end_at(*request.until, state.spans);
    if (records_behind(request.from, state.spans) != 0) {
      request.spans = state.spans;
      auto reading = ask_page(control, &wish, &state, request);
      page = co_await std::move(reading);
      request.from = page.next;
      if (!page.records.empty() || page.failure) break;
    }
    if (page.more ? patience.abandoned() : patience.over()) break;
    if (!page.more) {
      auto pausing = Patience::pause();
      co_await std::move(pausing);
    }
    auto asking = ask_state(control, wish, 0);
    state = co_await std::move(asking);
  }
  page.lost = lost;
  co_return page;
}

Page put_together(const PageRequest& request, const StreamState& state, const Page& own,
                  const std::vector<OtherNodes::Told>& others) {
  Page page{{}, own.next, own.more, own.failure};
  std::vector<Line> lines(1);
  for (const Bytes& text : own.records) {
    if (const auto record = parse_json(text)) add_record(*record, text, 0, lines[0]);
  }
  for (const OtherNodes::Told& each : others) {
    const auto body = parse_json(each.body);
    const auto cursor = body ? decode_cursor(request.stream, body->at("cursor").get<Bytes>())
                             : Result<StreamCursor>{Error{Errc::invalid, {}}};
    if (!cursor) continue;
    for (std::size_t lane = 0; lane < state.nodes.size(); ++lane) {
      if (state.nodes[lane] == each.node) page.next.next[lane] = cursor->next[lane];
    }
    page.more = page.more || body->at("more").get<bool>();
    Line& line = lines.emplace_back();
    for (const Json& record : body->at("records")) {
      // The node may have taken this lane over since `state`; its cursor for the lane is not used.
      if (state.nodes.at(record.at("lane").get<std::size_t>()) != each.node) continue;
      add_record(record, dump(record), request.since, line);
    }
  }
  take_in_order(lines, request.limit, page);
  return page;
}

}  // namespace naru::broker
