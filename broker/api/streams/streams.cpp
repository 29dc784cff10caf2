// /v1/streams: what streams hold, their records, and how far consumers have come.

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/call/list_page.hpp"
#include "broker/api/call/list_pieces.hpp"
#include "broker/api/call/memory_check.hpp"
#include "broker/api/streams/stream_events.hpp"
#include "broker/api/streams/stream_reading.hpp"
#include "broker/api/streams/stream_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/query_times.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/services/commands/request_caller.hpp"
#include "broker/services/streams/lane_tally.hpp"
#include "broker/services/streams/stream_totals.hpp"
#include "broker/session/leader/lane_streams.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/sink/sink_feed.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

namespace {

constexpr std::uint64_t page_records_max = 10'000;
constexpr std::size_t consumer_name_max = 256;

HttpResponse no_such_stream(BytesView stream) {
  return refuse(404, "there is no stream '" + Bytes{stream} + "'");
}

// Configured, or with records of an earlier configuration.
bool exists(const Control& control, BytesView stream, const StreamState& state) {
  if (state.has_records()) return true;
  const auto known = all_streams(control.facts(), {});
  return std::ranges::find(known, stream, &NodeFacts::Stream::name) != known.end();
}

// ---- where reading begins ----------------------------------------------------------------------

struct Start {
  enum class Kind { earliest, latest, time, cursor };
  Kind kind = Kind::earliest;
  WallMillis since = 0;  // time
  StreamCursor cursor;   // cursor
};

Result<Start> parse_start(BytesView stream, BytesView from) {
  if (from == "earliest") return Start{};
  if (from == "latest") return Start{Start::Kind::latest, 0, {}};
  if (const auto since = parse_query_time(from)) return Start{Start::Kind::time, *since, {}};
  const auto cursor = decode_cursor(stream, from);
  if (!cursor) return cursor.error();
  return Start{Start::Kind::cursor, 0, *cursor};
}

Result<WallMillis> parse_end_time(const Query& query, const Start& start, bool as_events) {
  auto to = query_time(query, "to", UINT64_MAX);
  if (!to || !query.contains("to")) return to;
  if (as_events) return Error{Errc::invalid, "to cannot be used with server-sent events; omit it"};
  if (*to < start.since) return Error{Errc::invalid, "from must not be after to"};
  return to;
}

StreamCursor begin_at(const Start& start, const StreamSpans& spans) {
  if (start.kind == Start::Kind::cursor) return start.cursor;
  StreamCursor cursor;
  for (std::size_t lane = 0; lane < spans.size(); ++lane) {
    const LaneSpan& span = spans[lane];
    if (span.end == 0) continue;
    cursor.next[lane] = start.kind == Start::Kind::latest ? span.end
                        : start.kind == Start::Kind::time ? span.since
                                                          : span.first;
  }
  return cursor;
}

// An unreplicated cluster keeps working without the lanes of a node that is down.
bool lacks_lanes(Control& control, const StreamState& state) {
  return state.gaps.must_refuse() || (state.gaps.lanes.any() && control.replication());
}

FirstId first_id_of(const Start& start) {
  if (start.kind == Start::Kind::latest) return FirstId::event;
  return start.kind == Start::Kind::cursor ? FirstId::field : FirstId::none;
}

Bytes page_json(BytesView stream, const Page& page) {
  Bytes text = "{\"records\":[";
  for (std::size_t i = 0; i < page.records.size(); ++i) {
    if (i != 0) text.push_back(',');
    text += page.records[i];
  }
  Json rest{{"cursor", encode_cursor(stream, page.next)}, {"more", page.more}};
  if (page.lost != 0) rest["lost"] = page.lost;
  page.gaps.add_to(rest);
  return text + "]," + dump(rest).substr(1);
}

bool is_consumer_name(BytesView name) {
  return !name.empty() && name.size() <= consumer_name_max && mqtt::valid_utf8(name);
}

HttpResponse bad_consumer_name() {
  return refuse(
      400, "a consumer name must be 1 to " + std::to_string(consumer_name_max) + " bytes of UTF-8");
}

// Returns a page of the consumers in this shard's lanes.
Json consumers_on(ShardCore& core, BytesView stream, BytesView after, PageBudget budget) {
  const Bytes prefix = Bytes{stream} + '\0';
  std::vector<std::pair<BytesView, BytesView>> heap;
  core.lanes().each_lane([&](const LaneState& lane) {
    for (const auto& [row, cursor] : lane.consumers()) {
      if (!row.starts_with(prefix) || row[prefix.size()] == sink_consumer_mark) continue;
      const BytesView consumer = BytesView{row}.substr(prefix.size());
      if (consumer > after) heap.emplace_back(consumer, cursor);
    }
  });
  std::ranges::make_heap(heap, std::greater{});
  Json list = Json::array();
  for (; !heap.empty() && !budget.is_spent(); heap.pop_back()) {
    std::ranges::pop_heap(heap, std::greater{});
    const auto [consumer, cursor] = heap.back();
    list.push_back({{"name", consumer}, {"cursor", cursor}});
    budget.add_entry(consumer.size() + cursor.size());
  }
  const Json next = heap.empty() ? Json{} : list.back().at("name");
  return {{"consumers", std::move(list)}, {"next", next}};
}

// Turns a node's piece into a page. Release 2269cbe4 sends the whole list.
Json consumers_in(const LaneReplies::Part& part, BytesView after) {
  Json page = part.json();
  const Bytes next = next_piece(part.body).value_or("");
  page["next"] = next.empty() ? Json{} : Json(next);
  std::erase_if(page.at("consumers").get_ref<Json::array_t&>(),
                [&](const Json& each) { return each.at("name").get<Bytes>() <= after; });
  return page;
}

}  // namespace

// GET /v1/streams
Answer list_streams(Call call) {
  auto counting = tally_lanes(call.control);
  const LaneTally lanes = co_await std::move(counting);
  const StreamTotalsByName& totals = lanes.streams;
  Json body;
  Json& list = body["streams"] = Json::array();
  for (const NodeFacts::Stream& stream : all_streams(call.control->facts(), totals)) {
    Json json = stream_json(stream.name, totals);
    json["retention_s"] = stream.retention_s;
    json["retention_bytes"] = stream.retention_bytes;
    json["wait_for_sinks"] = stream.wait_for_sinks;
    json["follow_disk"] = stream.follow_disk;
    list.push_back(
        with_definition_problem(std::move(json), *call.control, storage::stream_kind, stream.name));
  }
  co_return reply(body);
}

// GET /v1/streams/NAME/lanes?since=TIME: of the node that is asked, for the others.
Answer list_stream_lanes(Call call) {
  const auto since = number_parameter(call.request.query, "since", {0, ~std::uint64_t{0}, 0});
  if (!since) co_return refuse(since.error());
  auto asking = ask_own_state(call.control, call.request.path[2], *since);
  const StreamState state = co_await std::move(asking);
  Json body;
  Json& lanes = body["lanes"] = Json::array();
  for (std::size_t lane = 0; lane < state.spans.size(); ++lane) {
    const LaneSpan& span = state.spans[lane];
    if (span.end == 0) continue;
    lanes.push_back(
        {{"lane", lane}, {"first", span.first}, {"end", span.end}, {"since", span.since}});
    if (!span.gaps.empty()) lanes.back()["gaps"] = span.gaps.text();
  }
  co_return reply(body);
}

// GET /v1/streams/NAME/records?from=F&to=T&limit=N&wait=S&consumer=C, or as events
Answer read_records(Call call) {
  const StreamWish wish = wish_of(call.request);
  const bool as_events = wants_events(call.request);
  PageRequest request;
  request.stream = wish.name;
  request.hides_audit = !caller_of(call.request).is_admin;
  const Query query = std::move(call.request.query);
  const auto limit = number_parameter(query, "limit", {1, page_records_max, 100});
  if (!limit) co_return refuse(limit.error());
  const auto wait = number_parameter(query, "wait", {0, wait_seconds_max, 0});
  if (!wait) co_return refuse(wait.error());
  Bytes from = text_parameter(query, "from");
  const Bytes consumer = text_parameter(query, "consumer");
  if (!consumer.empty() && !is_consumer_name(consumer)) co_return bad_consumer_name();
  if (as_events && !consumer.empty()) {
    co_return refuse(
        400,
        "consumer cannot be used with server-sent events, whose ids carry the position; omit it");
  }
  if (as_events && !call.request.headers.last_event_id.empty())
    from = call.request.headers.last_event_id;
  if (from.empty() && !consumer.empty()) {
    auto asking = ask_committed(call.control, wish.name, consumer);
    from = co_await std::move(asking);
    if (call.control->home_elsewhere(consumer) != 0)
      co_return refuse(503, "the lane of this consumer has changed its leader; try again");
  }
  if (from.empty()) from = "earliest";
  const auto start = parse_start(wish.name, from);
  const Start wanted = start ? *start : Start{};
  auto asking = ask_state(call.control, wish, wanted.since, wanted.cursor);
  StreamState state = co_await std::move(asking);
  if (!exists(*call.control, wish.name, state)) co_return no_such_stream(wish.name);
  if (!start) co_return refuse(start.error());
  const auto to = parse_end_time(query, *start, as_events);
  if (!to) co_return refuse(to.error());
  request.to = *to;
  const bool skips = start->kind == Start::Kind::latest || start->kind == Start::Kind::time;
  if (skips && lacks_lanes(*call.control, state)) co_return refuse(state.gaps.error());
  const Bytes until = text_parameter(query, "until");
  if (!until.empty()) {
    const auto end = decode_cursor(wish.name, until);
    if (!end) co_return refuse(end.error());
    request.until = *end;
  }
  const auto with_messages = flag_parameter(query, "messages");
  if (!with_messages) co_return refuse(with_messages.error());
  request.with_messages = *with_messages;
  request.key = text_parameter(query, "key");
  request.since = start->since;
  request.limit = static_cast<std::size_t>(*limit);
  request.from = in_store(begin_at(*start, state.spans), call.control->store_id());
  if (as_events) {
    co_return follow_stream(call.control, wish, std::move(request), first_id_of(*start),
                            call.request.abandoned);
  }
  Patience patience{call.request, *wait};
  auto reading =
      await_page(call.control, wish, std::move(state), std::move(request), std::move(patience));
  const Page page = co_await std::move(reading);
  if (page.failure) co_return refuse(*page.failure);
  if (page.gaps.must_refuse()) co_return refuse(page.gaps.error());
  co_return HttpResponse{200, page_json(wish.name, page), {}};
}

// DELETE /v1/streams/NAME/records: all that are there now.
Answer clear_stream(Call call) {
  const StreamWish wish = wish_of(call.request);
  auto asking = ask_state(call.control, wish, 0);
  const StreamState state = co_await std::move(asking);
  if (!wish.is_local && !exists(*call.control, wish.name, state)) {
    co_return no_such_stream(wish.name);
  }
  if (lacks_lanes(*call.control, state)) co_return refuse(state.gaps.error());
  Json answer{{"name", wish.name}, {"records", records_behind(StreamCursor{}, state.spans)}};
  if (!wish.is_local && call.control->lanes() != nullptr) {
    auto calling = call_lanes({call.derive("DELETE", wish.path + "/records"), clear_stream});
    const LaneReplies replies = co_await std::move(calling);
    replies.gaps.add_to(answer);
    co_return replies.gaps.must_refuse() ? not_committed() : reply(answer);
  }
  for (std::uint16_t shard = 0; shard < call.control->shards(); ++shard) {
    std::function<bool(ShardCore&, std::uint64_t)> clear = [stream = wish.name](ShardCore& core,
                                                                                std::uint64_t id) {
      return core.lanes().streams().clear(stream, id);
    };
    auto clearing = call.control->commit(shard, std::move(clear));
    const bool is_cleared = co_await std::move(clearing);
    if (!is_cleared) co_return not_committed();
  }
  co_return reply(answer);
}

// DELETE /v1/streams/NAME/consumers/C
Answer forget_consumer(Call call) {
  const Bytes stream = call.request.path[2], consumer = call.request.path[4];
  if (!is_consumer_name(consumer)) co_return bad_consumer_name();
  auto asking = ask_committed(call.control, stream, consumer);
  const Bytes token = co_await std::move(asking);
  if (token.empty()) {
    co_return refuse(404, "stream '" + stream + "' has no consumer '" + consumer + "'");
  }
  auto committing = commit_position(call.control, stream, consumer, {});
  const bool is_committed = co_await std::move(committing);
  if (!is_committed) co_return not_committed();
  co_return reply(Json{{"name", consumer}});
}

// PUT /v1/streams/NAME/consumers/C
Answer put_consumer(Call call) {
  const StreamWish wish = wish_of(call.request);
  const Bytes consumer = call.request.path[4];
  if (!is_consumer_name(consumer)) co_return bad_consumer_name();
  const auto body = parse_json(call.request.body);
  const bool has_cursor =
      body && body->is_object() && body->contains("cursor") && body->at("cursor").is_string();
  if (!has_cursor) co_return refuse(400, R"(the body must be a JSON object: {"cursor":"TOKEN"})");
  const Bytes token = body->at("cursor").get<Bytes>();
  auto asking = ask_state(call.control, wish, 0);
  const StreamState state = co_await std::move(asking);
  if (!exists(*call.control, wish.name, state)) co_return no_such_stream(wish.name);
  const auto cursor = decode_cursor(wish.name, token);
  if (!cursor) co_return refuse(cursor.error());
  auto finding = ask_committed(call.control, wish.name, consumer);
  const Bytes earlier = co_await std::move(finding);
  if (earlier.empty()) {
    if (auto refusal = refuse_without_memory(*call.control, "a new consumer"))
      co_return std::move(*refusal);
  }
  auto committing = commit_position(call.control, wish.name, consumer, token);
  const bool committed = co_await std::move(committing);
  if (!committed) co_return not_committed();
  Json answer;
  answer["name"] = consumer;
  answer["cursor"] = token;
  const StreamCursor position = in_store(*cursor, call.control->store_id());
  answer["lag"] = records_behind(position, state.spans);
  answer["lost"] = records_lost(position, state.spans);
  state.gaps.add_to(answer);
  co_return reply(answer);
}

// GET /v1/streams/NAME/consumers
Answer list_consumers(Call call) {
  const StreamWish wish = wish_of(call.request);
  auto asking = ask_state(call.control, wish, 0);
  const StreamState state = co_await std::move(asking);
  // The consumers of a former stream can be on a node that has none of its records.
  if (!call.request.passed_on && !exists(*call.control, wish.name, state))
    co_return no_such_stream(wish.name);
  const PieceRequest piece = piece_request(call.request);
  std::vector<Json> parts;
  if (wish.is_local || call.control->lanes() == nullptr) {
    Question<Json> question = [stream = wish.name, piece](ShardCore& core) {
      return consumers_on(core, stream, piece.after, piece.budget);
    };
    auto listing = ask_all<Json>(call.control, std::move(question));
    parts = co_await std::move(listing);
  } else {  // A list in pieces has no place for `missing`.
    if (state.gaps.lanes.any()) co_return refuse(state.gaps.error());
    call.request.passed_on = true;
    auto calling = call_lanes({.call = call, .serve = list_consumers, .is_snapshot = true});
    const LaneReplies replies = co_await std::move(calling);
    if (replies.gaps.lanes.any()) co_return refuse(replies.gaps.error());
    for (const LaneReplies::Part& part : replies.parts)
      parts.push_back(consumers_in(part, piece.after));
  }
  ListPage shape{"consumers", [](const Json& each) { return each.at("name").get<Bytes>(); }};
  if (!piece.is_whole) shape.bytes_of = [](const Json& each) { return dump(each).size(); };
  Json page = shape.merge(parts);
  for (Json& json : page.at("consumers")) {
    const auto cursor = decode_cursor(wish.name, json.at("cursor").get<Bytes>());
    const StreamCursor position =
        in_store(cursor ? *cursor : StreamCursor{}, call.control->store_id());
    json["lag"] = records_behind(position, state.spans);
    json["lost"] = cursor ? records_lost(position, state.spans) : 0;
  }
  const Bytes next = page.at("next").is_null() ? Bytes{} : page.at("next").get<Bytes>();
  co_return reply_with_piece(piece, "consumers", std::move(page.at("consumers")), next);
}

Json merge_streams(const std::vector<Json>& parts, const Query&) {
  return add_up(parts, "streams", {"records", "bytes", "keys"});
}

// Records of a stream that is not defined would never expire.
Answer clear_deleted_stream(Call call, HttpResponse deleted) {
  if (deleted.status != 200) co_return deleted;
  // The configuration file can have the same stream, which then keeps its records.
  const Result<void> is_free =
      co_await call.control->check_definition(storage::stream_kind, call.request.path[2], "{}");
  if (!is_free && is_free.error().code == Errc::busy) co_return deleted;
  const HttpResponse cleared = co_await clear_stream(std::move(call));
  const bool is_whole =
      cleared.status == 200 && !parse_json(cleared.body).value_or(Json{}).contains("missing");
  if (is_whole || cleared.status == 404) co_return deleted;
  co_return refuse(
      503, "the stream is deleted, but not all its records; delete them with `naru stream clear`");
}

}  // namespace naru::broker
